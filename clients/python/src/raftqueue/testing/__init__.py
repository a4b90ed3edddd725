"""Tools for testing handlers: a job for unit tests, and a real node for everything else."""

from ._job import FakeJob, FollowUp
from ._node import LocalNode

__all__ = ["FakeJob", "FollowUp", "LocalNode"]
