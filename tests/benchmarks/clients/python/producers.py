"""Usage: producers.py SOURCE… Measures the synchronous client of each source folder in turn, against RAFTQUEUE_SERVER."""

import multiprocessing
import statistics
import sys
import time
import uuid
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor

from workloads import payload_of

ROUNDS = 5
SECONDS = 1
LOADS = [("enqueue", 1), ("enqueue", 8), ("enqueue", 64), ("enqueue_many", 1), ("get_job", 1)]


def measure(source, method, threads):
    """Returns the jobs per second, and the client's CPU time per job in microseconds."""
    sys.path.insert(0, source)
    import raftqueue

    def produce(_):
        count = 0
        while time.monotonic() < started_at + SECONDS:
            count += len(call())
        return count

    with raftqueue.Client(retry_for=60) as client, ThreadPoolExecutor(threads) as pool:
        queue = uuid.uuid4().hex
        job = client.get_job(client.enqueue(queue, payload_of(0)).id)
        call = {
            "enqueue": lambda: [client.enqueue(queue, payload_of(0))],
            "enqueue_many": lambda: client.enqueue_many(queue, [raftqueue.NewJob(payload_of(i)) for i in range(100)]),
            "get_job": lambda: [client.get_job(job.id)],
        }[method]
        started_at, cpu_before = time.monotonic(), time.process_time()
        count = sum(pool.map(produce, range(threads)))
        figures = count / (time.monotonic() - started_at), (time.process_time() - cpu_before) / count * 1e6
        client.delete_queue(queue, force=True)
    return figures


if __name__ == "__main__":
    processes = {source: ProcessPoolExecutor(1, multiprocessing.get_context("spawn")) for source in sys.argv[1:]}
    for load in LOADS:
        rounds = [
            {source: each.submit(measure, source, *load).result() for source, each in processes.items()} for _ in range(ROUNDS)
        ]
        for source in processes:
            rates, cpu = zip(*(figures[source] for figures in rounds), strict=True)
            spread = f"{min(rates):.0f} to {max(rates):.0f}"
            print(*load, source, f"{statistics.median(rates):.0f} jobs/s ({spread}), {statistics.median(cpu):.0f} µs", flush=True)
