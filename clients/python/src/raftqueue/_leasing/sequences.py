"""Collects the jobs that an ordered batch handler receives in one call."""

import asyncio
from collections.abc import Iterable

from .._models import Json
from .._running_job import Batch, RunningJob
from .ordered_outcomes import OrderedOutcomes


class JobSequence:
    """The jobs of one group in one lease response. A job may reach the handler late, or drop out before it does."""

    def __init__(self) -> None:
        self.batch = Batch()
        self.arrivals: dict[str, asyncio.Future[RunningJob | None]] = {}
        self.indexes: dict[str, int] = {}
        self.outcomes = OrderedOutcomes()
        self.collector: asyncio.Task[None] | None = None

    def arrive(self, job_id: str, job: RunningJob | None) -> None:
        if not self.arrivals[job_id].done():
            self.arrivals[job_id].set_result(job)

    async def collect(self, max_size: int) -> list[RunningJob]:
        """Returns the jobs before the first one that has dropped out."""
        arrived = [await arrival for arrival in list(self.arrivals.values())[:max_size]]
        jobs = []
        for job in arrived:
            if job is None or job.cancelled:
                break
            jobs.append(job)
        return jobs


def sequences_of(jobs: Iterable[Json], types: list[str]) -> dict[str, JobSequence]:
    """Returns the sequences of a response, by job id."""
    by_group: dict[object, JobSequence] = {}
    by_job = {}
    for job in jobs:
        if "group" in job and ("*" in types or job.get("type") in types):
            # A job that has failed before runs alone, also if its group's concurrency has put it beside others.
            key = job["id"] if job["attempt"] > 1 else (job["queue"], job["group"], job.get("type"))
            sequence = by_job[job["id"]] = by_group[key] = by_group.get(key) or JobSequence()
            sequence.indexes[job["id"]] = len(sequence.indexes)
            sequence.arrivals[job["id"]] = asyncio.get_running_loop().create_future()
    return by_job
