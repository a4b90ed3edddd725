"""The worker command."""
