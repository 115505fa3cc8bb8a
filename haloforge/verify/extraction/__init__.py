"""Finds the code in a completion, and inspects it without running it."""
