"""Enqueuing, managing and connecting."""
