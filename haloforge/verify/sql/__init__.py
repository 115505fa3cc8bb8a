"""Judge `sql`: a query runs on a SQLite database, and its rows are compared to the reference's."""
