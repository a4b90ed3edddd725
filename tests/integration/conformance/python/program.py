"""The Python program of the conformance suite. ../README.md describes its command line and its events.

The first argument is `asyncio` for AsyncClient and `async def` handlers, or `threads` for Client and plain handlers.
"""

import asyncio
import enum
import json
import logging
import os
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import date
from functools import partial

from interpreter import Driver, interpret_with_asyncio, interpret_with_threads

import raftqueue

_print_lock = threading.Lock()


def emit(event, **fields):
    with _print_lock:
        print(json.dumps({"event": event, **fields}), flush=True)


def enqueue_options(call):
    unique = raftqueue.Unique(call["uniqueKey"], on_conflict="reject") if "uniqueKey" in call else None
    return {"type": "task", "priority": call.get("priority"), "unique": unique, "idempotency_key": call.get("idempotencyKey")}


@contextmanager
def reporting_errors(call):
    try:
        yield
    except raftqueue.OutcomeUnknownError as error:
        emit("result", name=call["name"], outcome="unknown", code=error.code)
    except raftqueue.RequestFailedError as error:
        emit("result", name=call["name"], outcome="failed", code=error.code)


def start_call(client, call):
    if not (message := call.get("message")):
        return client.enqueue(call["queue"], call["payload"], **enqueue_options(call))
    if "id" in message:
        return client.send(message["id"], message["name"], call["payload"], key=message.get("key"))
    return client.send_by_unique_key(call["queue"], call["uniqueKey"], message["name"], call["payload"], key=message.get("key"))


def report_stored(call, stored):
    emit("result", name=call["name"], outcome="enqueued", id=stored.job_id if "message" in call else stored.id)


async def produce_with_asyncio(retry_seconds):
    async def enqueue(call):
        with reporting_errors(call):
            report_stored(call, await start_call(client, call))

    async with raftqueue.AsyncClient(retry_for=retry_seconds) as client, asyncio.TaskGroup() as tasks:
        while line := await asyncio.to_thread(sys.stdin.readline):
            for call in json.loads(line):
                tasks.create_task(enqueue(call))


def produce_with_threads(retry_seconds):
    def enqueue(call):
        with reporting_errors(call):
            report_stored(call, start_call(client, call))

    with raftqueue.Client(retry_for=retry_seconds) as client, ThreadPoolExecutor(20) as threads:
        for future in [threads.submit(enqueue, call) for line in sys.stdin for call in json.loads(line)]:
            future.result()


@contextmanager
def running(handler, job):
    """Performs the steps before the gate, and reports a cancellation."""
    emit("started", id=job.id, handler=handler, fence=job.fence, at=time.time_ns() // 1_000_000)
    if "progress" in job.payload:
        job.set_progress(job.payload["progress"])
    if "log" in job.payload:
        job.log(job.payload["log"])
    if "libraryLog" in job.payload:
        for level in logging.INFO, logging.WARNING:
            logging.getLogger("library").log(level, job.payload["libraryLog"])
    try:
        yield
    except asyncio.CancelledError:
        emit("cancelled", id=job.id)
        if not job.payload.get("ignoreCancellation"):
            raise


def receives_of(job):
    for call, receive in enumerate(job.payload.get("receives", [])):
        timeout = receive["timeoutMs"] and receive["timeoutMs"] / 1000
        yield call, receive["message"], {"timeout": timeout, "payload_type": int if receive.get("integer") else object}


def report_received(job, call, message):
    emit("received", id=job.id, runs=job.runs, call=call, message=message and [message.index, message.payload])


def is_gate_closed(job):
    return "gate" in job.payload and not os.path.exists(job.payload["gate"])


def fail():
    raise RuntimeError("failed on purpose")


def starve(job):
    """Occupies every thread of the event loop's default executor, as many calls of `asyncio.to_thread` would."""

    def wait_for_gate():
        while is_gate_closed(job):
            time.sleep(0.2)

    for _ in range(100):
        asyncio.get_running_loop().run_in_executor(None, wait_for_gate)
    emit("starved", id=job.id)


def finish(job):
    if "finalProgress" in job.payload:
        job.set_progress(job.payload["finalProgress"])
    for queue in job.payload.get("then", []):
        job.then(queue, {"name": job.payload["name"], "fence": job.fence})
    if "thenBytes" in job.payload:
        job.then(job.queue, "x" * job.payload["thenBytes"])
    match job.payload.get("outcome"):
        case "throw":
            raise RuntimeError("failed on purpose")
        case "dead":
            raise raftqueue.PermanentError("failed on purpose")
        case "retry":
            raise raftqueue.RetryError("failed on purpose", delay=job.payload["delayMs"] / 1000)
        case "snooze":
            return raftqueue.Snooze(job.payload["delayMs"] / 1000)
        case "reschedule":
            return raftqueue.Reschedule(job.payload["delayMs"] / 1000)
        case "none":
            return None
        case "join":
            return [each.result and len(each.result) for each in job.dependencies]
    return "x" * job.payload["resultBytes"] if "resultBytes" in job.payload else {"fence": job.fence}


async def handle_with_asyncio(handler, job):
    with running(handler, job):
        for index in range(job.payload.get("steps", 0)):
            await job.step_async(f"step-{index}", asyncio.sleep, 0, "x" * job.payload["stepBytes"])
            if sleep_ms := job.payload.get("stepSleepMs"):
                await job.sleep_async(f"sleep-{index}", sleep_ms / 1000)
        cursor = job.cursor("before", 0) if job.payload.get("reaction") == "advance" else None
        for call, message, options in receives_of(job):
            report_received(job, call, await job.receive_async(f"receive-{call}", message, **options))
        match job.payload.get("reaction"):
            case "step":
                await job.step_async("reaction", asyncio.sleep, 0)
            case "failingStep" if is_gate_closed(job):
                await job.step_async("reaction", asyncio.to_thread, fail)
            case "sleep":
                await job.sleep_async("reaction", 0)
            case "advance":
                cursor.advance(1)
        if "sleepMs" in job.payload:
            await asyncio.sleep(job.payload["sleepMs"] / 1000)
        if job.payload.get("starve"):
            starve(job)
        while is_gate_closed(job):
            await asyncio.sleep(0.05)
    return finish(job)


def handle_with_threads(handler, job):
    with running(handler, job):
        for index in range(job.payload.get("steps", 0)):
            job.step(f"step-{index}", lambda: "x" * job.payload["stepBytes"])
            if sleep_ms := job.payload.get("stepSleepMs"):
                job.sleep(f"sleep-{index}", sleep_ms / 1000)
        cursor = job.cursor("before", 0) if job.payload.get("reaction") == "advance" else None
        for call, message, options in receives_of(job):
            report_received(job, call, job.receive(f"receive-{call}", message, **options))
        match job.payload.get("reaction"):
            case "step":
                job.step("reaction", lambda: None)
            case "failingStep" if is_gate_closed(job):
                job.step("reaction", fail)
            case "sleep":
                job.sleep("reaction", 0)
            case "advance":
                cursor.advance(1)
        wake_at = time.monotonic() + job.payload.get("sleepMs", 0) / 1000
        while (remaining := wake_at - time.monotonic()) > 0:
            time.sleep(min(remaining, 0.05))
            job.raise_if_cancelled()
        if job.payload.get("starve"):
            # A plain handler has no event loop. It occupies one of the worker's own threads for as long as it runs.
            emit("starved", id=job.id)
        while is_gate_closed(job):
            time.sleep(0.05)
            job.raise_if_cancelled()
    return finish(job)


@contextmanager
def failing_only(job, outcomes, errors):
    """Turns these errors into the job's entry in the outcomes of a batch."""
    try:
        yield
    except errors as error:
        outcomes.append(error)
    if job.payload.get("outcome") == "throwAll":
        raise RuntimeError("failed on purpose")
    if job.payload.get("outcome") == "deadAll":
        raise raftqueue.PermanentError("failed on purpose")


async def handle_batch_with_asyncio(handler, ordered, jobs):
    emit("batch", ids=[job.id for job in jobs])
    outcomes = []
    for job in jobs:
        if ordered and outcomes and isinstance(outcomes[-1], BaseException):
            break
        with failing_only(job, outcomes, Exception):
            outcomes.append(await handle_with_asyncio(handler, job))
    return outcomes


def handle_batch_with_threads(handler, ordered, jobs):
    emit("batch", ids=[job.id for job in jobs])
    outcomes = []
    for job in jobs:
        if ordered and outcomes and isinstance(outcomes[-1], BaseException):
            break
        with failing_only(job, outcomes, (Exception, asyncio.CancelledError)):
            outcomes.append(handle_with_threads(handler, job))
    return outcomes


@dataclass
class Payment:
    kind: enum.Enum("Kind", {"CARD": "card"})


def book(day: date, payment: Payment) -> None:
    """The worker converts the payload to these types."""


def work(handle, handle_batch, interpret, queues, types, concurrency, lease_ms, grace_ms, extra="{}"):
    extra = json.loads(extra)
    options = {"lease": int(lease_ms) / 1000}
    if concurrency != "default":
        options["concurrency"] = int(concurrency)
    if grace_ms != "default":
        options["grace_period"] = int(grace_ms) / 1000
    if "maxPrefetch" in extra:
        options["max_prefetch"] = extra["maxPrefetch"]
    if "pullAheadMs" in extra:
        options["pull_ahead"] = extra["pullAheadMs"] / 1000
    worker = raftqueue.Worker(queues.split(","), **options)
    for job_type in types.split(","):
        if job_type == "program":
            worker.handler(job_type)(partial(interpret, Driver(emit)))
        elif job_type == "typed":
            worker.handler(job_type)(raftqueue.task(queues)(book).handle)
        elif job_type == "child":
            worker.handler(job_type)(lambda job: job.payload)
        elif job_type in ("task", "newer") and (batch := extra.get("batch")) is not None:
            limits = {"max_size": batch["maxSize"]} if "maxSize" in batch else {}
            if "maxWaitMs" in batch:
                limits["max_wait"] = batch["maxWaitMs"] / 1000
            ordered = batch.get("ordered", False)
            worker.batch_handler(job_type, ordered=ordered, **limits)(partial(handle_batch, job_type, ordered))
        else:
            worker.handler(job_type)(partial(handle, job_type))
    try:
        worker.run()
    except raftqueue.RaftQueueError as error:
        emit("error", code=error.code)
        raise


match sys.argv[1:]:
    case ["asyncio", "produce", retry_ms]:
        asyncio.run(produce_with_asyncio(int(retry_ms) / 1000))
    case ["threads", "produce", retry_ms]:
        produce_with_threads(int(retry_ms) / 1000)
    case ["asyncio", "work", *arguments]:
        work(handle_with_asyncio, handle_batch_with_asyncio, interpret_with_asyncio, *arguments)
    case ["threads", "work", *arguments]:
        work(handle_with_threads, handle_batch_with_threads, interpret_with_threads, *arguments)
    case _:
        sys.exit("Usage: program.py asyncio|threads (produce RETRY_MS | work QUEUES TYPES CONCURRENCY LEASE_MS GRACE_MS [JSON])")
