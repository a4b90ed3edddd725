"""Enqueues jobs inside a transaction of the application's own database. `raftqueue relay` forwards them to the cluster."""

from ._job_outbox import JobOutbox

__all__ = ["JobOutbox"]
