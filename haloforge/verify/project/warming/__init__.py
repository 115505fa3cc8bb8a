"""Programs that fill a build cache. They run in the sandbox, on a project without any completion.

They are sent as text, and can import only the standard library.
"""
