"""Finds one function in a Python file, and puts a completion in its place."""
