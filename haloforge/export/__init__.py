"""Takes a trained model elsewhere: as one folder, as a GGUF file, to Ollama or to the hub."""
