"""Runs a handler with `DatabaseMiddleware` on Django 5.2, which has no `django.tasks`."""

import os

import django
from django.conf import settings
from django.db import connection

import raftqueue
from raftqueue.django import DatabaseMiddleware
from raftqueue.testing import LocalNode

assert django.VERSION[:2] == (5, 2)
database = {"ENGINE": "django.db.backends.postgresql", "NAME": os.environ["PGDATABASE"]}
settings.configure(INSTALLED_APPS=["raftqueue.django"], DATABASES={"default": database})
django.setup()
worker = raftqueue.Worker("lts", concurrency=1, middleware=[DatabaseMiddleware()])


@worker.handler()
def connection_id(job):
    with connection.cursor() as cursor:
        return cursor.execute("select pg_backend_pid()").fetchone()[0]


with LocalNode() as node:
    jobs = [node.client.enqueue("lts", max_attempts=1) for _ in range(2)]
    node.drain(worker)
    assert len({node.client.wait_for_result(job.id, 120) for job in jobs}) == 2
