"""The Celery application, and the program that measures it. Usage: BROKER_URL=… STARTS_FILE=… with_celery.py

The worker runs in other processes, so each task appends a record of its start to a file.
"""

import os
import struct
import subprocess
import sys
import time
from contextlib import contextmanager
from pathlib import Path

import redis
from celery import Celery
from workloads import IDLE_SECONDS, payload_of, serve, time_enqueues

RECORD = struct.Struct("dq")
STARTS = Path(os.environ["STARTS_FILE"])
BROKER_URL = os.environ["BROKER_URL"]
HANDLER_MS = int(os.environ.get("HANDLER_MS", "0"))

app = Celery("bench", broker=BROKER_URL)
broker = redis.Redis.from_url(BROKER_URL)
starts_file = STARTS.open("ab", buffering=0)


@app.task(name="bench")
def bench(payload):
    starts_file.write(RECORD.pack(time.monotonic(), payload["number"]))
    if HANDLER_MS:
        time.sleep(HANDLER_MS / 1000)


def send(queue, payload):
    bench.apply_async([payload], queue=queue)


@contextmanager
def running_worker(queue, count, concurrency, handler_ms=0):
    """Yields a function that waits until a number of tasks have started, and returns their records."""

    def await_starts(number, poll_seconds):
        while STARTS.stat().st_size < number * RECORD.size:
            assert worker.poll() is None, "The worker has exited."
            time.sleep(poll_seconds)
        return list(RECORD.iter_unpack(STARTS.read_bytes()))

    starts_file.truncate(0)
    # Mingling only delays the start by a second, in which the worker looks for other workers.
    arguments = ["--quiet", "--app", "with_celery", "worker", "--without-mingle", "-Q", queue, "-c", str(concurrency)]
    command = [sys.executable, "-W", "ignore", "-m", "celery", *arguments]  # Celery warns if it runs as root.
    environment = os.environ | {"HANDLER_MS": str(handler_ms)}
    with subprocess.Popen(command, env=environment, cwd=Path(__file__).parent, stdout=subprocess.DEVNULL) as worker:
        try:
            yield await_starts
        finally:
            worker.terminate()
    assert sorted(number for _, number in await_starts(count, 0)) == list(range(count)), "Not every task ran exactly once."
    assert (broker.llen(queue), broker.hlen("unacked")) == (0, 0), "Not every task was acknowledged."


def drain(queue, count, concurrency, handler_ms=0):
    for number in range(count):
        send(queue, payload_of(number))
    with running_worker(queue, count, concurrency, handler_ms) as await_starts:
        times = [at for at, _ in await_starts(count, 0.05)]
    return {"seconds": max(times) - min(times) + handler_ms / 1000}


def enqueue(queue, count):
    result = time_enqueues(count, lambda payload: send(queue, payload))
    assert broker.llen(queue) == count, "Not every task was stored."
    return result


def latency(queue, count, concurrency):
    latencies = []
    with running_worker(queue, count, concurrency) as await_starts:
        for number in range(count):
            sent_at = time.monotonic()
            send(queue, payload_of(number))
            time.sleep(IDLE_SECONDS)
            latencies.append(await_starts(number + 1, IDLE_SECONDS)[-1][0] - sent_at)
    return {"latencies": latencies}


if __name__ == "__main__":
    serve(drain=drain, enqueue=enqueue, latency=latency)
