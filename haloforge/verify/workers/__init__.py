"""Runs many verifiers: in local threads, as persistent actors, or as a stage of Ray Data."""
