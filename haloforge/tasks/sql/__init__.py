"""How databases and reference queries are shown to a model."""
