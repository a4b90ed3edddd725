"""A suspect is a job whose last two leases expired. It may crash its process, so a process runs only one at a time."""

import random

from .._models import Json

LEASE_PAUSE_SECONDS = 1.0
"""No jobs are requested for this long after a suspect starts, because a crash would cost another suspect its attempt."""


def is_suspect(job: Json) -> bool:
    if job["failures"] < 2:  # Progress and a manual retry reset this count.
        return False
    outcomes = [attempt["outcome"] for attempt in job["attempts"] if attempt["outcome"] not in ("running", "released")]
    return outcomes[-2:] == ["expired", "expired"]


def release_fields() -> Json:
    reason = "The job's last two leases expired, and this process is already running another such job."
    return {"reason": reason, "delayMs": random.randint(1000, 2000)}
