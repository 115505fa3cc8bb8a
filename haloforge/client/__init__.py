"""The client for OpenAI-compatible servers, with its log of the answers that were paid for."""
