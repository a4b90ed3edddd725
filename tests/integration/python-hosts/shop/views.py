"""Each page passes a unique name through the cluster and returns it, so that a response to another request is noticed."""

import os
import time
import traceback

from django.db import connection
from django.db.transaction import atomic, set_rollback
from django.http import HttpResponse
from django.tasks import default_task_backend
from django.urls import path

import raftqueue
from raftqueue.outbox import JobOutbox

from .models import Order
from .tasks import read_order

client = default_task_backend.client
tls_client = raftqueue.Client(os.environ.get("TLS_SERVER"), retry_for=120)
async_client = raftqueue.AsyncClient(retry_for=120)
urlpatterns = []


def connect():
    """Runs when the site is loaded, which can be before a fork and before gevent's patches."""
    for each in (client, tls_client):
        each.get_job(each.enqueue("startup").id)


def handler500(request):
    return HttpResponse(traceback.format_exc(-4), status=500)


def page(action):
    def view(request, name):
        result = action(name)
        if os.environ["USES_DATABASE"]:
            result = Order.objects.create(name=result).name
        return HttpResponse(result)

    urlpatterns.append(path(f"{action.__name__}/<name>", view))


def returned(result):
    while not result.is_finished:
        time.sleep(0.1)
        result.refresh()
    return read_order.get_result(result.id).return_value


@raftqueue.task("approvals", external=True)
def approve(name: str) -> str:
    return name


@page
def task(name):
    return returned(read_order.enqueue(Order.objects.create(name=name).id))


@page
def transaction(name):
    with atomic():
        result = read_order.enqueue(Order.objects.create(name=name).id)
        with atomic():
            discarded = read_order.enqueue(Order.objects.create(name=name).id)
            set_rollback(True)
    assert client.find_job("default", discarded.id.partition(".")[0]) is None
    return returned(result)


@page
def outbox(name):
    with atomic():
        JobOutbox().enqueue(connection, name, unique=name)
        result = read_order.using(backend="outbox").enqueue(Order.objects.create(name=name).id)
    while client.find_job(name, name) is None:
        time.sleep(0.1)
    return returned(result)


@page
def jobs(name):
    ids = [job.id for job in client.enqueue_many(name, map(raftqueue.NewJob, range(3)))]
    ids.append(client.enqueue(name, idempotency_key=name).id)
    assert [job.id for job in client.list_jobs(name)] == ids
    assert client.cancel_job(ids[0]).state == "cancelled"
    assert client.retry_job(ids[0]).state == "ready"
    approval = client.enqueue(approve.bind(name))
    client.complete_job(approval.id, name)
    return client.wait_for_result(approval)


@page
def management(name):
    client.put_queue(name, concurrency=1)
    client.put_limit(name, concurrency=1)
    client.put_schedule(name, name, name, every=3600)
    job = client.get_job(client.run_schedule(name).id)
    assert client.wait_for_operation(client.purge_queue(name)).changed == 1
    client.delete_schedule(name)
    client.delete_limit(name)
    client.delete_queue(name)
    return job.payload


@page
def events(name):
    client.put_queue(name)
    client.put_schedule(name, name, every=1)
    event = next(client.watch(name))
    client.delete_schedule(name)
    return event.queue


@page
def tls(name):
    return tls_client.get_job(tls_client.enqueue(name, name).id).payload


@page
def failover(name):
    """A client starts at a random node. With this timeout, only its probes can make it leave a silent one."""
    with raftqueue.Client([os.environ["SILENT_SERVER"]] * 3 + [os.environ["RAFTQUEUE_SERVER"]], request_timeout=3600) as own:
        return own.get_job(own.enqueue(name, name).id).payload


async def asynchronous(request, name):
    result = await read_order.aenqueue((await Order.objects.acreate(name=name)).id)
    await async_client.wait_for_result(result.id)
    job = await async_client.enqueue(name, (await read_order.aget_result(result.id)).return_value)
    return HttpResponse(client.get_job(job.id).payload)


urlpatterns.append(path("asynchronous/<name>", asynchronous))
