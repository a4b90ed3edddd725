"""The load of python.sh.

In a round, producers enqueue one job per call for a fixed time, while as many consumers lease and acknowledge the jobs. The round
ends when the last job is acknowledged. Every contender runs in this one process, and sends its requests to the same node.
boto3 runs with the fastest of several thread counts.
"""

import argparse
import asyncio
import json
import logging
import os
import statistics
import sys
import threading
import time
import uuid
from concurrent.futures import ThreadPoolExecutor

import boto3
import botocore.config
import httpx

import raftqueue

SERVER = os.environ["RAFTQUEUE_SERVER"]
MIN_RATIO = 3
DRAIN_SECONDS = 600


class Round:
    def __init__(self, seconds):
        self.queue = "bench-" + uuid.uuid4().hex
        self.sent, self.handled = [], []
        self.seconds = seconds

    def start(self):
        self.started_at = time.monotonic()

    def payloads(self):
        while time.monotonic() < self.started_at + self.seconds:
            self.sent.append(key := uuid.uuid4().hex)
            yield {"id": key, "text": "x" * 50}

    def is_draining(self):
        assert time.monotonic() < self.started_at + self.seconds + DRAIN_SECONDS, "Some jobs were never handled."
        return len(self.handled) < len(self.sent)

    def drain(self):
        while self.is_draining():
            time.sleep(0.005)

    def jobs_per_second(self, ended_at):
        succeeded = httpx.get(f"{SERVER}/v1/queues/{self.queue}", timeout=60, trust_env=False).json()["succeededTotal"]
        assert sorted(self.handled) == sorted(self.sent), "Not every job was handled exactly once."
        assert succeeded == len(self.sent), f"{succeeded} of {len(self.sent)} jobs succeeded."
        return succeeded / (ended_at - self.started_at)


def in_threads(count, function):
    with ThreadPoolExecutor(count) as pool:
        for future in [pool.submit(function) for _ in range(count)]:
            future.result()


def with_asyncio(load, concurrency):
    worker, client = raftqueue.Worker(load.queue, concurrency=concurrency), raftqueue.AsyncClient()

    @worker.handler()
    async def handle(job):
        load.handled.append(job.payload["id"])

    async def produce():
        for payload in load.payloads():
            await client.enqueue(load.queue, payload)

    async def run():
        running = asyncio.create_task(worker.run_async())
        async with client:
            await asyncio.gather(*(produce() for _ in range(concurrency)))
        while load.is_draining():
            await asyncio.sleep(0.005)
        worker.stop()
        await running

    load.start()
    asyncio.run(run())
    return load.jobs_per_second(time.monotonic())


def with_threads(load, concurrency):
    worker, client = raftqueue.Worker(load.queue, concurrency=concurrency), raftqueue.Client()
    worker.handler()(lambda job: load.handled.append(job.payload["id"]))
    running = threading.Thread(target=worker.run, daemon=True)
    load.start()
    running.start()
    with client:
        in_threads(concurrency, lambda: [client.enqueue(load.queue, payload) for payload in load.payloads()])
    load.drain()
    worker.stop()
    running.join()
    return load.jobs_per_second(time.monotonic())


def with_boto3(load, threads):
    config = botocore.config.Config(max_pool_connections=2 * threads, parameter_validation=False, proxies={})
    credentials = {"aws_access_key_id": "any", "aws_secret_access_key": "any"}
    sqs = boto3.client("sqs", endpoint_url=SERVER, region_name="us-east-1", config=config, **credentials)
    url = sqs.create_queue(QueueName=load.queue)["QueueUrl"]
    done = threading.Event()

    def consume():
        while not done.is_set():
            for message in sqs.receive_message(QueueUrl=url, MaxNumberOfMessages=1, WaitTimeSeconds=1).get("Messages", []):
                sqs.delete_message(QueueUrl=url, ReceiptHandle=message["ReceiptHandle"])
                load.handled.append(json.loads(message["Body"])["id"])

    load.start()
    with ThreadPoolExecutor(1) as background:
        consumers = background.submit(in_threads, threads, consume)
        try:
            in_threads(
                threads, lambda: [sqs.send_message(QueueUrl=url, MessageBody=json.dumps(item)) for item in load.payloads()]
            )
            load.drain()
            ended_at = time.monotonic()  # The consumers' last, empty polls do not count.
        finally:
            done.set()
        consumers.result()
    return load.jobs_per_second(ended_at)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=3, help="how long the producers enqueue in each round")
    parser.add_argument("--concurrency", type=int, default=64, help="the number of producers, and of consumers")
    options = parser.parse_args()
    logging.basicConfig(level=logging.WARNING)

    for warm_up in (with_asyncio, with_boto3):
        warm_up(Round(options.seconds), 4)
    counts = sorted({1, 2, 4, 8, 16, 32, 64, options.concurrency})
    by_threads = {threads: with_boto3(Round(options.seconds), threads) for threads in counts}
    print("boto3, jobs/s by thread count:", ", ".join(f"{threads}: {rate:,.0f}" for threads, rate in by_threads.items()))

    contenders = {
        "boto3": (with_boto3, max(by_threads, key=by_threads.get)),
        "AsyncClient": (with_asyncio, options.concurrency),
        "Client": (with_threads, options.concurrency),
    }
    rates = {name: [] for name in contenders}
    for _ in range(options.rounds):
        for name, (measure, concurrency) in contenders.items():
            rates[name].append(measure(Round(options.seconds), concurrency))

    ratios = {name: statistics.median(rates[name]) / statistics.median(rates["boto3"]) for name in rates}
    print(f"{'':12} {'concurrency':>11} {'jobs/s':>8} {'ratio':>6}  rounds")
    for name, (_, concurrency) in contenders.items():
        rounds = " ".join(f"{rate:,.0f}" for rate in rates[name])
        print(f"{name:12} {concurrency:11} {statistics.median(rates[name]):8,.0f} {ratios[name]:6.1f}  {rounds}")
    return 0 if min(ratios["AsyncClient"], ratios["Client"]) >= MIN_RATIO else 1


if __name__ == "__main__":
    sys.exit(main())
