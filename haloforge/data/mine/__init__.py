"""`data mine`: turns the tested functions of a project into problems.

Only the package `python` knows a language. Another language needs the same few functions.
"""
