"""The steps of compare-commit.sh, which a worker of the Python client on the path runs against one node.

Usage: steps_load.py URL DATA_DIRECTORY JOBS STEPS [sleep]

Runs jobs whose steps return 1 KB each, one at a time. Prints their median microseconds, and the kilobytes of log per job.
With `sleep`, a sleep of 1 ms follows each step.
"""

import asyncio
import contextlib
import mmap
import statistics
import struct
import sys
import time
from pathlib import Path

import raftqueue

BLOCK_BYTES = 4096
RESULT = "x" * 1000

url, data = sys.argv[1], Path(sys.argv[2])
jobs, steps = map(int, sys.argv[3:5])
sleeps = sys.argv[5:] == ["sleep"]
starts: dict[str, float] = {}


def log_position():
    """Returns the position of the log's last batch, counted over all segments. See docs/internals/formats.md."""
    position = 0
    for path in data.rglob("wal/*"):
        # A checkpoint may remove an old segment, and a new one is empty at first.
        with contextlib.suppress(FileNotFoundError, ValueError), path.open("rb") as file:
            segment = mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ)
            for start in range(0, len(segment), BLOCK_BYTES):
                magic, number, offset = struct.unpack_from("<4s4xqi", segment, start)
                if magic == b"RBQH" and offset == start:
                    position = max(position, number * len(segment) + offset)
    if position == 0:
        raise RuntimeError(f"There is no log in {data}.")
    return position


async def handle(job):
    started = starts.setdefault(job.id, time.perf_counter())
    for index in range(steps):
        await job.step_async(f"step-{index}", asyncio.sleep, 0, RESULT)
        if sleeps:
            await job.sleep_async(f"sleep-{index}", 0.001)
    return (time.perf_counter() - started) * 1e6


async def main():
    worker = raftqueue.Worker(["steps"], servers=url)
    worker.handler("steps")(handle)
    working = asyncio.create_task(worker.run_async())
    async with raftqueue.AsyncClient(url) as client:
        before = log_position()
        times = [await client.wait_for_result(await client.enqueue("steps", type="steps")) for _ in range(jobs)]
        print(round(statistics.median(times)), (log_position() - before) // jobs // 1000)
    worker.stop()
    await working


asyncio.run(main())
