"""The application of the failover suite on the Python client. README.md describes its command line, calls and events."""

import asyncio
import functools
import json
import os
import sys
import time

import raftqueue


def write(fields):
    os.write(sys.stdout.fileno(), f"{json.dumps(fields)}\n".encode())  # One write keeps the workers' lines apart.


async def execute(client, call):
    if enqueue := call.get("enqueue"):
        queue, payloads = enqueue["queue"], enqueue["payloads"]
        options = {"type": enqueue["type"], "group": enqueue.get("group"), "delay": enqueue["delayMs"] / 1000}
        if key := enqueue.get("replaces"):
            options["unique"] = raftqueue.Unique(key, on_conflict="replace")
        if len(payloads) == 1:
            return [(await client.enqueue(queue, payloads[0], **options)).id]
        return [job.id for job in await client.enqueue_many(queue, [raftqueue.NewJob(each, **options) for each in payloads])]
    if send := call.get("send"):
        return (await client.send(send["id"], "paid", send["payload"], key=send["key"])).job_id
    try:
        job = await client.get_job(call["get"])
    except raftqueue.RequestFailedError as error:
        if error.code == "job_not_found":
            return None
        raise
    return {"state": job.state, "progress": job.progress}


async def produce(retry_seconds):
    async def respond(call):
        try:
            write({"number": call["number"], "result": await execute(client, call)})
        except raftqueue.RaftQueueError as error:
            write({"number": call["number"], "error": str(error)})

    async with raftqueue.AsyncClient(retry_for=retry_seconds) as client, asyncio.TaskGroup() as tasks:
        print("ready", flush=True)
        while line := await asyncio.to_thread(sys.stdin.readline):
            tasks.create_task(respond(json.loads(line)))


def emit_for(job, event, value=None):
    at_ms = time.time_ns() // 1_000_000
    write({"event": event, "id": job.id, "name": job.payload["name"], "fence": job.fence, "atMs": at_ms, "value": value})


def handle_task(job):
    script, emit = job.payload, functools.partial(emit_for, job)
    emit("started")
    if script["isInvalid"]:
        raise raftqueue.PermanentError("The payload is invalid on purpose.")
    if job.attempt <= script["failures"]:
        raise RuntimeError("The attempt fails on purpose.")

    def execute(step):
        emit("executed", step)
        return job.fence

    for step in range(script["steps"]):
        if step > 0:
            emit("received", job.receive(f"receive-{step}", "paid", timeout=3600).payload)
        emit("stepped", job.step(f"step-{step}", functools.partial(execute, step)))
    for done in range(script["reports"]):
        emit("reported", done)
        job.set_progress({"fence": job.fence, "done": done})
        time.sleep(script["workMs"] / 1000)
        job.raise_if_cancelled()
    sent = 0
    while sent < script["mails"] and not job.cancelled:
        time.sleep(script["workMs"] / 1000)
        sent += 1
    if script["mails"]:
        emit("sent", sent)
    if then := script.get("then"):
        job.then(then["queue"], then["payload"] | {"parentFence": job.fence}, type="task", group=then.get("group"))
    emit("ended")
    return {"fence": job.fence, "revision": script["revision"], "parentFence": script["parentFence"]}


async def handle_purchase(job):
    slow_seconds, emit = job.payload["workMs"] / 1000, functools.partial(emit_for, job)
    emit("started")
    offers = [
        asyncio.create_task(job.step_async(f"ask-{supplier}", asyncio.sleep, delay, supplier))
        for supplier, delay in enumerate([slow_seconds, slow_seconds / 5])
    ]
    await asyncio.sleep(0.05)
    emit("racing")
    done, _ = await asyncio.wait(offers, return_when=asyncio.FIRST_COMPLETED)
    winner = next(offer.result() for offer in offers if offer in done)
    emit("chose", winner)
    await job.step_async(f"order-{winner}", asyncio.sleep, 0)
    emit("ordered", winner)
    await job.sleep_async("delivery", 2 * slow_seconds)
    emit("ended")
    return {"fence": job.fence}


def handle_changes(jobs):
    results = []
    for job in jobs:
        try:
            results.append(handle_task(job))
        except RuntimeError as error:
            return [*results, error]
    return results


match sys.argv[1:]:
    case ["produce", retry_ms]:
        asyncio.run(produce(int(retry_ms) / 1000))
    case ["work", queues, lease_ms]:
        worker = raftqueue.Worker(queues.split(","), lease=int(lease_ms) / 1000, grace_period=1)
        worker.handler("task")(handle_task)
        worker.handler("purchase")(handle_purchase)
        worker.batch_handler("change", ordered=True)(handle_changes)
        worker.run()
    case _:
        sys.exit("Usage: produce RETRY_MS | work QUEUES LEASE_MS")
