"""Trees of files, and the snapshots of projects, databases and environments on each node."""
