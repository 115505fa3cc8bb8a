"""Converts rows of users' own files, in the forms that other tools use, to problems and
conversations."""
