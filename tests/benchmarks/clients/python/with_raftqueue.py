"""Usage: with_raftqueue.py URL threads|asyncio"""

import asyncio
import logging
import sys
import threading
import time
from queue import SimpleQueue

from workloads import IDLE_SECONDS, payload_of, serve, time_enqueues

import raftqueue

URL, STYLE = sys.argv[1:]


def worker_for(queue, concurrency, handle):
    async def handle_async(job):
        handle(job)

    worker = raftqueue.Worker(queue, servers=URL, concurrency=concurrency)
    worker.handler("bench")({"threads": handle, "asyncio": handle_async}[STYLE])
    return worker


def drain(queue, count, concurrency, handler_ms=0):
    assert STYLE == "threads" or not handler_ms, "The handler would block the event loop."
    starts, cpu_before = [], time.process_time()

    def handle(job):
        starts.append((time.monotonic(), job.payload["number"]))
        if handler_ms:
            time.sleep(handler_ms / 1000)
        if len(starts) >= count:
            worker.stop()

    worker = worker_for(queue, concurrency, handle)
    worker.run()
    result = {"seconds": time.monotonic() - starts[0][0], "cpuSeconds": time.process_time() - cpu_before}
    assert sorted(number for _, number in starts) == list(range(count)), "Not every job ran exactly once."
    return result


async def enqueue_async(queue, count):
    async with raftqueue.AsyncClient(servers=URL) as async_client:
        started_at, cpu_before = time.monotonic(), time.process_time()
        for number in range(count):
            await async_client.enqueue(queue, payload_of(number), type="bench")
        return {"seconds": time.monotonic() - started_at, "cpuSeconds": time.process_time() - cpu_before}


def enqueue(queue, count):
    if STYLE == "asyncio":
        return asyncio.run(enqueue_async(queue, count))
    return time_enqueues(count, lambda payload: client.enqueue(queue, payload, type="bench"))


def latency(queue, count, concurrency):
    starts, latencies = SimpleQueue(), []
    worker = worker_for(queue, concurrency, lambda job: starts.put(time.monotonic()))
    working = threading.Thread(target=worker.run, daemon=True)
    working.start()
    for number in range(count):
        sent_at = time.monotonic()
        client.enqueue(queue, payload_of(number), type="bench")
        latencies.append(starts.get() - sent_at)
        time.sleep(IDLE_SECONDS)
    worker.stop()
    working.join()
    return {"latencies": latencies}


logging.basicConfig(level=logging.WARNING)
with raftqueue.Client(servers=URL) as client:
    serve(drain=drain, enqueue=enqueue, latency=latency)
