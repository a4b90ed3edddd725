"""Runs the workloads of IDriver.cs with the Python client. Usage: driver.py URL"""

import asyncio
import json
import sys
import threading
from collections.abc import Callable

import raftqueue

URL = sys.argv[1]


def work(queue: str, count: int, handle: Callable[[raftqueue.RunningJob], int]) -> int:
    worker = raftqueue.Worker(queue, servers=URL, concurrency=10)
    handled, lock = 0, threading.Lock()

    @worker.handler("sweep")
    def run(job: raftqueue.RunningJob) -> None:
        nonlocal handled
        items = handle(job)
        with lock:
            handled += items
            if handled == count:
                worker.stop()

    worker.run()
    return handled


async def enqueue(queue: str, payloads: list[object]) -> int:
    async with raftqueue.AsyncClient(servers=URL) as client:
        for start in range(0, len(payloads), 100):
            await asyncio.gather(*(client.enqueue(queue, payload) for payload in payloads[start : start + 100]))
    return len(payloads)


def run(workload: str, queue: str, count: int, payloads: list[object]) -> int:
    def steps(job: raftqueue.RunningJob) -> int:
        return len([job.step(f"step-{index}", lambda value: value, payload) for index, payload in enumerate(payloads)])

    match workload:
        case "work":
            return work(queue, count, lambda _: 1)
        case "steps":
            return work(queue, count, steps)
        case "enqueue":
            return asyncio.run(enqueue(queue, payloads))
        case "list":
            with raftqueue.Client(servers=URL) as client:
                return sum(1 for _ in client.list_jobs(queue))
    raise ValueError(f"Unknown workload: {workload}")


for line in sys.stdin:
    print(run(*json.loads(line)))
