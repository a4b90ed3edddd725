"""Refreshes 3,000 feeds once a day, and up to an hour early while the worker is idle. docs/use-cases.md has the commands."""

from datetime import timedelta

import raftqueue

FEEDS = 3000

worker = raftqueue.Worker("feeds", concurrency=100, pull_ahead=timedelta(hours=1))


@worker.handler()
async def refresh(job: raftqueue.RunningJob) -> raftqueue.Reschedule:
    print(f"Feed {job.payload} is refreshed.", flush=True)
    return raftqueue.Reschedule(run_at=job.run_at + timedelta(days=1))


def first_refresh(feed: int) -> raftqueue.NewJob:
    return raftqueue.NewJob(feed, unique=f"feed-{feed}", delay=timedelta(minutes=30, seconds=feed / 2))


if __name__ == "__main__":
    with raftqueue.Client() as client:
        for first in range(0, FEEDS, 1000):
            client.enqueue_many("feeds", map(first_refresh, range(first, first + 1000)))
    worker.run()
