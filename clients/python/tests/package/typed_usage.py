"""Checked by mypy, and never run. Strict mode reports an unused `type: ignore`, so each marked line must be a type error."""

from datetime import datetime, timedelta

import raftqueue


async def use(client: raftqueue.Client, async_client: raftqueue.AsyncClient) -> str:
    client.enqueue("mail", priority="high")  # type: ignore[call-overload]
    client.enqueue("mail", dealy=1)  # type: ignore[call-overload]
    await async_client.enqueue("mail", run_at="tomorrow")  # type: ignore[call-overload]
    return client.enqueue("mail", {"to": "ada"}, delay=timedelta(minutes=1), unique="ada").id


def end_schedule(client: raftqueue.Client, end: datetime) -> None:
    schedule = client.update_schedule(client.get_schedule("billing"), end_at=end)
    client.update_schedule(schedule, end_at="tomorrow")  # type: ignore[arg-type]
    client.pause_schedule("billing", if_match=schedule.etag)


async def resume(job: raftqueue.RunningJob) -> int:
    async def double(number: int) -> int:
        return 2 * number

    job.step("length", len)  # type: ignore[call-arg]
    job.with_step_options(attempts=2).step("length", len)  # type: ignore[call-arg]
    job.with_step_options(timeout="5s")  # type: ignore[arg-type]
    job.cursor("line", 0).advance("one")  # type: ignore[arg-type]
    job.wait_for_jobs("parts", [], on_failure="ignore")  # type: ignore[arg-type]
    return job.step("length", len, "text") + await job.step_async("double", double, 1) + await job.step_async("one", lambda: 1)


@raftqueue.task("text")
async def count(text: str) -> int:
    return len(text)


def call_task(client: raftqueue.Client) -> str:
    raftqueue.Workre("text")  # type: ignore[attr-defined]
    raftqueue.Worker("text", concurrency="1")  # type: ignore[arg-type]
    count.bind(1)  # type: ignore[arg-type]
    job = client.enqueue(count.bind("text"))
    length = client.wait_for_result(job)
    return length  # type: ignore[return-value]
