import os
import time
from contextlib import contextmanager
from datetime import datetime

from asgiref.sync import sync_to_async
from django.db import connection
from django.tasks import task

import raftqueue


class Stamp(raftqueue.Middleware):
    @contextmanager
    def enqueue(self, queue, jobs):
        jobs[0].headers["stamp"] = "enqueued"
        yield

    @contextmanager
    def handle(self, job):
        job.log(job.headers["stamp"])
        yield


@task
def add(first, second=0):
    return first + second


@task(backend="immediate")
def declared_elsewhere():
    return "ran"


class Gateway:
    class DeclinedError(Exception):
        pass


def end(context, how):
    while how == "late" and not context.job.cancelled:
        time.sleep(0.02)
    if how == "exit":
        raise SystemExit(1)
    if how == "nested":
        raise Gateway.DeclinedError
    if how == "always" or (how == "once" and context.attempt == 1):
        raise KeyError("missing")
    if how == "permanently":
        raise raftqueue.PermanentError("Declined: no funds")
    if how == "reschedule" and context.job.runs == 0:
        return raftqueue.Reschedule(0)
    if how == "wait" or (how == "skip the wait" and not context.job.dependencies):
        context.job.wait_for_jobs("parts", [raftqueue.NewJob({"args": [1]}, type=add.module_path)])
    return {"datetime": datetime.now(), "nan": float("nan")}.get(how, context.attempt)


@task(takes_context=True)
def ends(context, how):
    return end(context, how)


@task(takes_context=True)
async def ends_async(context, how):
    return end(context, how)


@task
def connection_id():
    with connection.cursor() as cursor:
        cursor.execute("select pg_backend_pid()")
        return cursor.fetchone()[0]


@task
async def connection_id_async():
    return await sync_to_async(connection_id.func)()


@task
def parent_process():
    return os.getppid()
