// A GCC plugin with one pragma, which instantiates the templates that the code before it uses.
//
// GCC puts that work off until the end of a program, even for a precompiled header, so every program
// with <bits/stdc++.h> repeats it. At the end of the header, the pragma has the work done only once,
// as Clang's -fpch-instantiate-templates does. Programs themselves are compiled without the plugin.
// GCC's plugin headers are a separate package, so its four functions are declared here.

struct cpp_reader;
void c_register_pragma(const char* space, const char* name, void (*handler)(cpp_reader*));
void instantiate_pending_templates(int retries);
extern "C" int get_named_event_id(const char* name, int insert);
extern "C" void register_callback(const char* plugin, int event, void (*call)(void*, void*), void*);

int plugin_is_GPL_compatible;

static void instantiate(cpp_reader*) { instantiate_pending_templates(0); }
static void register_pragma(void*, void*) { c_register_pragma("haloforge", "instantiate", instantiate); }

extern "C" int plugin_init(void*, void*) {
  register_callback("instantiate", get_named_event_id("PLUGIN_PRAGMAS", 0), register_pragma, 0);
  return 0;
}
