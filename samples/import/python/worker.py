#!/usr/bin/env python3
"""Imports a file in chunks, and publishes it after an approval. The worker can be killed at any time. See ../README.md.

Usage: worker.py [QUEUE]. Needs the package in clients/python, and RAFTQUEUE_SERVER unless `raftqueue dev` is running.
"""

import sys
from datetime import timedelta
from itertools import islice
from typing import Any

import raftqueue

CHUNK_LINES = 100

worker = raftqueue.Worker(sys.argv[1] if len(sys.argv) > 1 else "imports")


@worker.handler("import")
def import_file(job: raftqueue.RunningJob) -> dict[str, Any]:
    # After a wait or a crash, the handler runs again from here, and its finished steps return their stored results.
    path = job.payload["file"]
    lines = job.step("count", count_lines, path)
    job.step("validate", validate, job, path)

    chunks = [raftqueue.NewJob({"file": path, "offset": offset}, type="chunk") for offset in range(0, lines, CHUNK_LINES)]
    total = sum(chunk.result for chunk in job.wait_for_jobs("chunks", chunks))

    # The external job exists before anyone is asked, so even an immediate approval is kept.
    approval_id = job.create_external("approval", queue=f"{job.queue}-approvals", unique=job.id, expire_after=timedelta(days=7))
    job.step("notify", notify, approval_id)
    approval = job.wait_for_event("approval", approval_id)
    if not approval.succeeded:
        return {"approved": False}

    job.step("publish", publish)
    return {"approved": True, "lines": lines, "total": total, "by": approval.result["by"]}


@worker.handler("chunk")
def sum_chunk(job: raftqueue.RunningJob) -> int:
    offset = job.payload["offset"]
    with open(job.payload["file"]) as file:
        return sum(int(line) for line in islice(file, offset, offset + CHUNK_LINES))


def count_lines(path: str) -> int:
    print("step count", flush=True)
    with open(path) as file:
        return sum(1 for _ in file)


def validate(job: raftqueue.RunningJob, path: str) -> None:
    print("step validate", flush=True)
    cursor = job.cursor("line", 0)
    with open(path) as file:
        remaining = islice(file, cursor.value, None)
        while chunk := list(islice(remaining, CHUNK_LINES)):
            try:
                for line in chunk:
                    int(line)
            except ValueError as error:
                raise raftqueue.PermanentError(f"{path} has a line that is not an integer: {error}") from None
            print("validated", cursor.value, flush=True)
            cursor.advance(cursor.value + len(chunk))


def notify(approval_id: str) -> None:
    print("step notify", flush=True)
    print(f"""To approve: raftqueue job complete {approval_id} --result '{{"by": "NAME"}}'""", flush=True)


def publish() -> None:
    print("step publish", flush=True)


if __name__ == "__main__":
    worker.run()
