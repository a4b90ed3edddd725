"""`raftqueue.outbox` with PostgreSQL and the relay."""

import asyncio
import contextlib
import os
import re
import subprocess
import uuid
from pathlib import Path

import django.conf
import django.db.transaction
import psycopg
import pytest

import raftqueue
from raftqueue.outbox import JobOutbox

DATABASE = "outbox_" + uuid.uuid4().hex
URL = "postgres://{PGUSER}@{PGHOST}:{PGPORT}/".format(**os.environ) + DATABASE
PAYLOAD = {"text": "100% 'quoted' \\ ü 🚀 \0"}


class Tenant(raftqueue.Middleware):
    @contextlib.contextmanager
    def enqueue(self, queue, jobs):
        for job in jobs:
            job.headers["tenant"] = f"deferred={job.deferred}"
        yield


outbox = JobOutbox(middleware=[Tenant()])


@pytest.fixture(scope="module", autouse=True)
def database():
    with psycopg.connect(autocommit=True) as connection:
        connection.execute(f"create database {DATABASE} encoding 'UTF8' template template0")
    with psycopg.connect(URL) as connection:
        connection.execute(subprocess.check_output(["raftqueue", "relay", "--print-schema", "postgres"]))
        connection.execute("create table orders (id int primary key)")


def relayed(queue, *options):
    subprocess.run(["raftqueue", "relay", "--drain", *options], env={**os.environ, "RAFTQUEUE_DATABASE": URL}, check=True)
    return list(raftqueue.Client().list_jobs(queue))


def with_psycopg(queue, payload, before_commit, **options):
    with psycopg.connect(URL) as connection:
        outbox.enqueue(connection, queue, payload, **options)
        before_commit()


def with_async_psycopg(queue, payload, before_commit, **options):
    async def run():
        async with await psycopg.AsyncConnection.connect(URL) as connection:
            await outbox.enqueue_async(connection, queue, payload, **options)
            before_commit()

    asyncio.run(run())


def with_django(queue, payload, before_commit, **options):
    with django.db.transaction.atomic():
        outbox.enqueue(django.db.connection, queue, payload, **options)
        before_commit()


@pytest.fixture(scope="module")
def django_database():
    django.conf.settings.configure(DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", "NAME": DATABASE}})
    yield
    django.db.connection.close()


@pytest.mark.parametrize("transact", [with_psycopg, with_async_psycopg, with_django])
def test_only_a_committed_transaction_enqueues_its_job(transact, django_database):
    queue = uuid.uuid4().hex
    with pytest.raises(ZeroDivisionError):
        transact(queue, "rolled back", lambda: 1 / 0)
    transact(queue, PAYLOAD, lambda: None, type="ship", priority=7)
    transact(queue, b"\xff", lambda: None)
    for options in ({"ref": "a"}, {"depends_on": ["#a"]}):
        with pytest.raises(ValueError, match="ref"):
            transact(queue, None, lambda: None, **options)
    first, second = relayed(queue)
    assert (first.payload, first.type, first.priority, first.headers["tenant"]) == (PAYLOAD, "ship", 7, "deferred=True")
    assert second.payload == b"\xff"


def test_a_task_is_enqueued_with_its_queue_and_options():
    @raftqueue.task(uuid.uuid4().hex, priority=3)
    def ship(order: int) -> None: ...

    with_psycopg(ship.bind(7), None, lambda: None, tags=["express"])
    [job] = relayed(ship.queue)
    assert (job.type, job.payload, job.priority, job.tags) == ("ship", {"order": 7}, 3, ["express"])


def test_a_job_is_written_to_the_outbox_of_a_schema():
    schema, queue = '100% "Shop"', uuid.uuid4().hex
    with psycopg.connect(URL) as connection:
        connection.execute('create schema "100% ""Shop"""')
        connection.execute(subprocess.check_output(["raftqueue", "relay", "--print-schema", "postgres", "--schema", schema]))
        JobOutbox(schema=schema).enqueue(connection, queue, 7)
    assert [job.payload for job in relayed(queue, "--schema", schema)] == [7]


def test_the_example_of_the_guide():
    guide = (Path(__file__).parents[3] / "docs/guides/outbox.md").read_text(encoding="utf-8")
    [code] = re.findall(r"^```python\n(.*?)^```", guide, re.MULTILINE | re.DOTALL)
    example = {}
    exec(code, example)
    with psycopg.connect(URL, autocommit=True) as connection:
        example["place_order"](connection, 7)
    assert [job.payload for job in relayed("parcels")] == [{"order": 7}]
