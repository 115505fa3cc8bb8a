"""Judge `project`: a completion goes into a tree of files, and the project's own tests run."""
