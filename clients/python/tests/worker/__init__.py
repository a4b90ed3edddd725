"""Handlers, leases and outcomes."""
