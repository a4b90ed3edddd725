"""The tasks and their worker. Run it with `python3 -m raftqueue worker tasks:worker --processes 4`."""

from dataclasses import dataclass
from math import isqrt

import raftqueue


@dataclass
class Primes:
    count: int
    largest: int


@raftqueue.task("searches", max_attempts=3, retry=raftqueue.Backoff(base=1))
def find_primes(below: int) -> Primes:
    job, primes = raftqueue.current_job(), []
    for number in range(2, below):
        if number % 10_000 == 0:
            job.raise_if_cancelled()
            job.set_progress(100 * number // below)
        if all(number % divisor for divisor in range(2, isqrt(number) + 1)):
            primes.append(number)
    job.set_progress(100)
    return Primes(count=len(primes), largest=primes[-1])


# The task only computes, so a second thread in the same process would gain nothing.
# If the worker crashes, its job is retried when the lease of five seconds has expired.
worker = raftqueue.Worker(tasks=[find_primes], concurrency=1, lease=5)
