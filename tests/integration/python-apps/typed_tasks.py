"""Checked by mypy and pyright, and never run. Each must report an error on exactly the lines that are marked as wrong."""

from dataclasses import dataclass
from typing import assert_type

from pydantic import BaseModel

import raftqueue


class Order(BaseModel):
    cents: int


@dataclass
class Receipt:
    number: str


@raftqueue.task("orders", max_attempts=5)
def charge(order: Order, *, note: str = "") -> Receipt:
    return Receipt(raftqueue.current_job().id)


@raftqueue.task("orders")
async def count(text: str) -> int:
    return len(text)


def synchronous(client: raftqueue.Client, job: raftqueue.RunningJob, order: Order) -> None:
    assert_type(charge(order), Receipt)
    assert_type(client.wait_for_result(client.enqueue(charge.bind(order, note="gift"), delay=5)), Receipt)
    assert_type(client.wait_for_result(client.enqueue(count.bind("a").with_options(priority=9))), int)
    assert_type(charge.parse_result(job.result), Receipt)
    client.wait_for_result(client.enqueue_many(count.queue, [count.bind("a")])[0])
    client.put_schedule("count", count.bind("a"), every=60)
    job.then(count.bind("a"))
    job.wait_for_jobs("parts", [charge.bind(order), count.bind("a")])
    raftqueue.Worker(tasks=[charge, count])

    client.enqueue(charge.bind(42))  # wrong
    client.enqueue(charge.bind())  # wrong
    client.enqueue(charge.bind(order, notes="gift"))  # wrong
    client.enqueue(charge.bind(order), dealy=5)  # wrong
    client.enqueue(charge.bind(order), order)  # wrong
    client.enqueue(charge)  # wrong
    client.put_schedule("count", count.bind(1), every=60)  # wrong
    job.then(count.bind(1))  # wrong
    print(client.wait_for_result(client.enqueue(charge.bind(order))).numbr)  # wrong
    raftqueue.task("orders", priority="high")  # wrong
    raftqueue.Worker(tasks=[synchronous])  # wrong


async def asynchronous(client: raftqueue.AsyncClient, order: Order) -> str:
    assert_type(await count("a"), int)
    assert_type(await client.wait_for_result(await client.enqueue(charge.bind(order))), Receipt)
    job = await client.enqueue(count.bind("a"))
    assert_type(job, raftqueue.EnqueuedTask[int])

    await client.enqueue(count.bind(order))  # wrong
    return await client.wait_for_result(job)  # wrong
