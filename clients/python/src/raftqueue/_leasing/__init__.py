"""Leases jobs, extends their leases, and reports their outcomes."""
