"""Types, documentation, structure and the tools for testing."""
