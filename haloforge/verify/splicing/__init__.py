"""Finds the definitions of a Python file, and puts those of a completion in their place."""
