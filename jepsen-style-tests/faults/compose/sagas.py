"""The load of upgrade.sh. Enqueues sagas until the file in its argument exists, and then checks them. Any failed call ends it."""

import asyncio
import itertools
import sys
from collections import defaultdict
from pathlib import Path

import raftqueue

LONG_SAGAS = 20
stop = Path(sys.argv[1])
effects = defaultdict(list)
worker = raftqueue.Worker("orders")


def perform(order, action):
    effects[order].append(action)
    if action == "ship" and order % 2:
        raise raftqueue.PermanentError("The address is unknown.")


@worker.handler("order")
def fulfill(job):
    order = job.payload
    job.step("charge", perform, order, "charge")
    job.sleep("pack", 1)
    # The first sagas sleep from before the upgrade until after it, however long that takes.
    for nap in itertools.count() if order < LONG_SAGAS else ():
        if job.step(f"look {nap}", stop.exists):
            break
        job.sleep(f"nap {nap}", 60)
    try:
        job.step("ship", perform, order, "ship")
    except raftqueue.StepError:
        job.step("refund", perform, order, "refund")


def produce():
    client = raftqueue.Client()
    jobs = [client.enqueue("orders", order, type="order") for order in range(LONG_SAGAS)]
    while not stop.exists():
        batch = [client.enqueue("orders", len(jobs) + i, type="order") for i in range(40)]
        client.wait_for_result(batch[0].id, timeout=120)  # This bounds the backlog.
        jobs += batch
        print("The first sagas are asleep.")
    for order, job in enumerate(jobs):
        client.wait_for_result(job.id, timeout=300)
        assert effects[order] == ["charge", "ship", "refund"][: 2 + order % 2], (order, effects[order])
    print(f"{len(jobs)} sagas finished, and each step ran once.")


async def main():
    working = asyncio.create_task(worker.run_async())
    await asyncio.to_thread(produce)
    worker.stop()
    await working


asyncio.run(main())
