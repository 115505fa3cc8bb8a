// Builds one jar after another, as the script in java.py does, but without starting a JVM for each.
// It runs none of the code that it compiles, and keeps nothing of a program: each gets a new
// compiler, whose files exist only in memory.

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.*;
import java.net.URI;
import java.util.*;
import java.util.jar.*;
import java.util.regex.*;
import javax.tools.*;

public class CompileServer {
    static final int FAILED = 1, UNDECIDED = 99;
    static final JavaCompiler JAVAC = ToolProvider.getSystemJavaCompiler();
    static final List<String> OPTIONS = List.of("-Xlint:all", "-proc:none");

    /** The argument is a pattern for the line of a public type, whose third group is its name. */
    public static void main(String[] arguments) throws IOException {
        Pattern publicType = Pattern.compile(arguments[0], Pattern.MULTILINE | Pattern.UNIX_LINES);
        StandardJavaFileManager library = JAVAC.getStandardFileManager(null, null, UTF_8);
        library.setLocation(StandardLocation.CLASS_PATH, List.of());
        DataInputStream requests = new DataInputStream(new BufferedInputStream(System.in));
        DataOutputStream replies = new DataOutputStream(new BufferedOutputStream(System.out));
        while (true) {
            String source = new String(requests.readNBytes(requests.readInt()), UTF_8);
            StringWriter messages = new StringWriter();
            ByteArrayOutputStream jar = new ByteArrayOutputStream();
            int status = build(sourceFile(source, publicType), library, messages, jar);
            byte[] diagnostics = messages.toString().getBytes(UTF_8);
            replies.writeInt(status);
            replies.writeInt(jar.size());
            replies.writeInt(diagnostics.length);
            jar.writeTo(replies);
            replies.write(diagnostics);
            replies.flush();
        }
    }

    static JavaFileObject sourceFile(String source, Pattern publicType) {
        // An indented type may be nested, so one at the start of a line is preferred.
        String name = publicType.matcher(source).results()
            .min(Comparator.comparing(line -> !line.group().startsWith("public")))
            .map(line -> line.group(3)).orElse("Main") + ".java";
        return new SimpleJavaFileObject(URI.create("memory:/" + name), JavaFileObject.Kind.SOURCE) {
            public String getName() { return name; }
            public CharSequence getCharContent(boolean ignoreErrors) { return source; }
        };
    }

    static int build(JavaFileObject source, JavaFileManager library, Writer messages, OutputStream jar)
        throws IOException {
        Map<String, ByteArrayOutputStream> classes = new TreeMap<>();
        JavaFileManager files = new ForwardingJavaFileManager<>(library) {
            public JavaFileObject getJavaFileForOutput(
                Location location, String name, JavaFileObject.Kind kind, FileObject sibling) {
                return new SimpleJavaFileObject(URI.create("memory:/class"), kind) {
                    public OutputStream openOutputStream() {
                        return classes.computeIfAbsent(name, key -> new ByteArrayOutputStream());
                    }
                };
            }
        };
        if (!JAVAC.getTask(messages, files, null, OPTIONS, null, List.of(source)).call()) {
            // Without this line, the compiler itself has failed, as it does on a full heap or stack.
            return messages.toString().matches("(?s).*\n\\d+ errors?\n.*") ? FAILED : UNDECIDED;
        }
        List<String> entries = new ArrayList<>();
        classes.forEach((name, content) -> {
            String text = content.toString(ISO_8859_1);
            if (text.contains("([Ljava/lang/String;)V") && text.contains("main")) entries.add(name);
        });
        if (entries.size() > 1 || classes.isEmpty()) return UNDECIDED;
        Manifest manifest = new Manifest();
        manifest.getMainAttributes().putValue("Manifest-Version", "1.0");
        manifest.getMainAttributes().putValue("Main-Class", entries.isEmpty() ? "Main" : entries.get(0));
        try (JarOutputStream archive = new JarOutputStream(jar, manifest)) {
            archive.setLevel(0);
            for (String name : classes.keySet()) {
                archive.putNextEntry(new JarEntry(name.replace('.', '/') + ".class"));
                classes.get(name).writeTo(archive);
            }
        }
        return 0;
    }
}
