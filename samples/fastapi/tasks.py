"""The tasks and their worker. Run it with `python3 -m raftqueue worker tasks:worker --processes 4`."""

from math import isqrt

from pydantic import BaseModel, Field

import raftqueue


class Search(BaseModel):
    below: int = Field(ge=3, le=10_000_000)


class Primes(BaseModel):
    count: int
    largest: int


@raftqueue.task("searches", max_attempts=3)
def find_primes(search: Search) -> Primes:
    job, primes = raftqueue.current_job(), []
    for number in range(2, search.below):
        job.raise_if_cancelled()
        if all(number % divisor for divisor in range(2, isqrt(number) + 1)):
            primes.append(number)
    return Primes(count=len(primes), largest=primes[-1])


# The task only computes, so a second thread in the same process would gain nothing.
worker = raftqueue.Worker(tasks=[find_primes], concurrency=1)
