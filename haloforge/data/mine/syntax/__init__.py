"""Reads C, C++, Rust, Go, TypeScript and JavaScript with tree-sitter."""
