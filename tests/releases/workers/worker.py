"""The Python worker of the saved releases. ../README.md describes its arguments and its handler."""

import asyncio
import sys
from datetime import timedelta

import raftqueue

NAME, *QUEUES = sys.argv[1:]
WEEK = timedelta(days=7)

sys.tracebacklimit = 0  # A stored error must not contain this machine's paths.
worker = raftqueue.Worker(QUEUES, name=NAME, concurrency=20)


def stops_at(job: raftqueue.RunningJob, stop: str) -> bool:
    return NAME == "old" and job.payload["stop"] == stop


async def hang(job: raftqueue.RunningJob) -> None:
    job.set_progress("hanging")
    await asyncio.Event().wait()


async def perform(job: raftqueue.RunningJob, effect: str) -> str:
    print(job.id, effect, flush=True)
    job.log(effect)
    return f"{effect} by {NAME}"


async def step(job: raftqueue.RunningJob, name: str) -> str:
    return await job.step_async(name, perform, job, name)


async def charge(job: raftqueue.RunningJob) -> None:
    raise raftqueue.PermanentError(await perform(job, "charge"))


async def wait(job: raftqueue.RunningJob) -> list[object]:
    match job.payload["stop"]:
        case "sleep":
            await job.sleep_async("rest", timedelta(hours=1))
        case "children":
            children = [raftqueue.NewJob(), raftqueue.NewJob()]
            return [child.result for child in job.wait_for_jobs("children", children, queue=job.payload["queue"])]
        case "event":
            event_id = await job.create_external_async("approval", queue=job.payload["queue"], expire_after=WEEK)
            return [job.wait_for_event("approval", event_id).result]
        case "message":
            messages = [await job.receive_async(name, "paid", timeout=WEEK) for name in ("deposit", "balance")]
            return [message and message.payload for message in messages]
    return []


async def last(job: raftqueue.RunningJob) -> str:
    if stops_at(job, "crash"):
        await hang(job)
    if stops_at(job, "retry"):
        raise ConnectionError("unavailable")
    if stops_at(job, "death"):
        raise raftqueue.PermanentError("rejected")
    return await perform(job, "last")


@worker.handler("saga")
async def saga(job: raftqueue.RunningJob) -> list[object]:
    values: list[object] = [await step(job, "first"), *await asyncio.gather(step(job, "left"), step(job, "right"))]
    try:
        await job.step_async("charge", charge, job)
    except raftqueue.StepError as error:
        values += [error.message, await step(job, "refund")]

    page = job.cursor("page", 0)
    while page.value < 3:
        if page.value == 2 and stops_at(job, "cursor"):
            await hang(job)
        await perform(job, f"page-{page.value}")
        page.advance(page.value + 1)

    return [*values, *await wait(job), await job.step_async("last", last, job)]


if __name__ == "__main__":
    worker.run()
