"""`data mine`: turns a project's tested functions, or its commits, into problems.

Each kind of problem has a `Miner`. The package `python` knows Python and pytest. The package
`syntax` knows the other languages, whose tests are run as the judges run them.
"""
