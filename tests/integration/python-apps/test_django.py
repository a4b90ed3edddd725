"""The backend for django.tasks, its worker and its guide."""

import asyncio
import importlib
import os
import re
import subprocess
import sys
import threading
import time
import uuid
from contextlib import contextmanager
from datetime import UTC, datetime
from pathlib import Path
from unittest.mock import patch

import django
import psycopg
import pytest
from django.core.exceptions import ImproperlyConfigured
from django.core.management import CommandError, call_command
from django.db.transaction import TransactionManagementError
from django.tasks import default_task_backend, task_backends
from django.tasks.exceptions import InvalidTaskBackend, TaskResultDoesNotExist
from django.tasks.signals import task_enqueued, task_finished, task_started

import raftqueue
from raftqueue.django import create_worker, enqueue_in_transaction
from raftqueue.testing import LocalNode

os.environ["DJANGO_SETTINGS_MODULE"] = "django_project.settings"
django.setup()
tasks = importlib.import_module("django_project.tasks")

HERE = Path(__file__).parent
PATIENCE_SECONDS = 120
AT_ONCE = raftqueue.Backoff("fixed", base=0)
both_kinds = pytest.mark.parametrize("task", [tasks.ends, tasks.ends_async], ids=["sync", "async"])


@pytest.fixture(scope="module")
def node():
    with LocalNode() as node:
        yield node


@pytest.fixture(autouse=True)
def configure(settings, node, django_db_blocker):
    def configure(**options):
        settings.TASKS = {**settings.TASKS, "default": {**settings.TASKS["default"], "OPTIONS": options}}

    configure(max_attempts=2, retry=AT_ONCE)
    with django_db_blocker.unblock():
        yield configure


@pytest.fixture
def signals():
    sent = []

    def record(task_result, **_):
        if task_result.task.func is not tasks.add.func:
            sent.append(task_result.status)

    for signal in (task_enqueued, task_started, task_finished):
        signal.connect(record)  # The reference is weak, so it ends with the test.
    yield sent


def finished(node, result):
    node.drain(create_worker())
    result.refresh()
    return result


@contextmanager
def running_worker():
    worker = create_worker()
    thread = threading.Thread(target=lambda: asyncio.run(worker.run_async()))
    thread.start()
    try:
        yield
    finally:
        worker.stop()
        thread.join()


def until(condition):
    deadline = time.monotonic() + PATIENCE_SECONDS
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.02)


def test_a_result_describes_its_task(node):
    result = tasks.add.using(queue_name="other", priority=7).enqueue(1, second=2)
    assert (result.status, result.attempts) == ("READY", 0)
    node.drain(create_worker(name="one"))
    read = asyncio.run(tasks.add.aget_result(result.id))
    assert (read.status, read.return_value, read.args, read.kwargs) == ("SUCCESSFUL", 3, [1], {"second": 2})
    assert (read.task.queue_name, read.task.priority, read.worker_ids, read.errors) == ("other", 7, ["one"], [])
    assert read.enqueued_at <= read.started_at == read.last_attempted_at <= read.finished_at


@pytest.mark.parametrize(("use_tz", "time"), [(True, datetime(2099, 1, 1, tzinfo=UTC)), (False, datetime(2099, 1, 1, 9))])
def test_run_after_schedules_the_job(node, settings, use_tz, time):
    settings.USE_TZ = use_tz
    result = finished(node, tasks.add.using(run_after=time).enqueue(1))
    assert (result.status, result.enqueued_at.tzinfo is not None) == ("READY", use_tz)
    assert node.client.get_job(result.id).run_at == datetime(2099, 1, 1, tzinfo=UTC)
    node.client.cancel_job(result.id)
    result.refresh()
    assert (result.status, result.errors[0].exception_class) == ("FAILED", raftqueue.JobCancelledError)


@both_kinds
def test_a_failed_attempt_is_retried(node, signals, task):
    result = finished(node, task.enqueue("once"))
    assert (result.return_value, result.attempts, [error.exception_class for error in result.errors]) == (2, 2, [KeyError])
    assert 'raise KeyError("missing")' in result.errors[0].traceback
    assert signals == ["READY", "RUNNING", "RUNNING", "SUCCESSFUL"]


@both_kinds
@pytest.mark.parametrize(("how", "attempts"), [("always", 2), ("permanently", 1), ("datetime", 1), ("nan", 1)])
def test_a_task_fails_once_and_for_all(node, signals, task, how, attempts):
    result = finished(node, task.enqueue(how))
    assert (result.status, result.attempts, len(result.errors)) == ("FAILED", attempts, attempts)
    assert issubclass(result.errors[-1].exception_class, Exception)
    assert signals == ["READY", *["RUNNING"] * attempts, "FAILED"]


@both_kinds
@pytest.mark.parametrize("how", ["wait", "reschedule"])
def test_a_later_run_is_not_another_attempt(node, signals, task, how):
    result = finished(node, task.enqueue(how))
    assert (result.return_value, result.attempts, result.errors) == (1, 1, [])
    assert signals == ["READY", "RUNNING", "RUNNING", "SUCCESSFUL"]


@both_kinds
def test_a_task_that_skips_its_stored_wait_reports_a_failure(node, signals, task):
    assert finished(node, task.enqueue("skip the wait")).status == "FAILED"
    assert signals == ["READY", "RUNNING", "RUNNING", "FAILED"]


def test_a_nested_exception_class_is_found(node):
    classes = []

    def record(task_result, **_):
        classes.append(task_result.errors[-1].exception_class)

    task_finished.connect(record)
    record(finished(node, tasks.ends.enqueue("nested")))
    assert classes == [tasks.Gateway.DeclinedError] * 2


def test_a_queues_priority_and_dead_letter_queue_apply(node):
    node.client.put_queue("other", defaults={"priority": 5}, dead_letter_queue="other-dead")
    try:
        result = finished(node, tasks.ends.using(queue_name="other").enqueue("always"))
        until(lambda: node.client.get_job(result.id).state == "cancelled")
    finally:
        node.client.put_queue("other")
    result.refresh()
    assert [error.exception_class for error in result.errors] == [KeyError, KeyError]
    assert (result.status, node.client.get_job(result.id).priority) == ("FAILED", 5)


def test_a_result_that_the_token_may_not_read_is_an_error(node):
    result = finished(node, tasks.add.enqueue(1))
    job = node.client.get_job(result.id)
    job.payload, job.result, job.raw["payloadHidden"] = None, None, True  # A local node has no tokens.
    with patch.object(raftqueue.Client, "get_job", return_value=job), pytest.raises(raftqueue.AccessDeniedError):
        result.refresh()


def test_attempts_are_counted_beyond_the_jobs_history(node, configure):
    configure(max_attempts=12, retry=AT_ONCE)
    result = finished(node, tasks.ends.enqueue("always"))
    assert (result.attempts, len(result.errors)) == (12, 10)


def test_a_task_of_another_backend_can_be_redirected(node):
    assert finished(node, tasks.declared_elsewhere.using(backend="default").enqueue()).return_value == "ran"


def test_a_payload_of_another_form_fails_permanently(node):
    job = node.client.enqueue("default", {"first": 1}, type=tasks.add.module_path)
    result = finished(node, tasks.add.get_result(job.id))
    assert (result.status, result.attempts) == ("FAILED", 1)


def test_other_jobs_have_no_result_and_import_nothing(node):
    foreign = node.client.enqueue("foreign", type=tasks.add.module_path)
    unknown = node.client.enqueue("default", type="this.s", delay=3600)
    for result_id in ("", "missing", foreign.id, unknown.id):
        with pytest.raises(TaskResultDoesNotExist):
            default_task_backend.get_result(result_id)
    assert "this" not in sys.modules


def test_middleware_surrounds_the_enqueue_and_the_task(node, configure):
    configure(middleware=["django_project.tasks.Stamp"])
    result = finished(node, asyncio.run(tasks.add.aenqueue(1)))
    assert "enqueued" in [line.message for line in node.client.get_job_log(result.id).lines]


def test_the_instances_of_a_backend_share_a_client():
    assert task_backends.create_connection("default").client is task_backends.create_connection("default").client


def test_mistakes_are_reported(configure):
    with pytest.raises(ImproperlyConfigured, match="'unlisted'"):
        call_command("raftqueue_worker", "--queue", "unlisted")
    with pytest.raises(InvalidTaskBackend):
        call_command("raftqueue_worker", "--backend", "immediate")
    with pytest.raises(CommandError, match="call_command"):
        call_command("raftqueue_worker", "--processes", "2")
    with pytest.raises(TransactionManagementError):
        enqueue_in_transaction(tasks.add, 1)
    configure(server="http://127.0.0.1:1")
    with pytest.raises(ImproperlyConfigured, match="'server' is not an option"):
        tasks.add.enqueue(1)


@pytest.mark.parametrize("task", [tasks.connection_id, tasks.connection_id_async], ids=["sync", "async"])
def test_a_lost_connection_fails_no_later_task(node, configure, task):
    configure(max_attempts=1)

    async def run_task():
        return await asyncio.to_thread(lambda: node.client.wait_for_result(task.enqueue().id, PATIENCE_SECONDS))

    async def scenario():
        worker = create_worker(concurrency=1)
        running = asyncio.create_task(worker.run_async())
        try:
            lost = await run_task()
            with psycopg.connect(autocommit=True) as other:
                other.execute("select pg_terminate_backend(%s, 60000)", [lost])
            return lost, await run_task(), await run_task()
        finally:
            worker.stop()
            await running

    lost, second, third = asyncio.run(scenario())
    assert lost != second
    assert (second == third) == (task is tasks.connection_id)  # A thread keeps its connection for CONN_MAX_AGE.


def test_an_async_task_leaves_no_connection_open(node):
    process_id = finished(node, tasks.connection_id_async.enqueue()).return_value
    with psycopg.connect(autocommit=True) as other:
        until(lambda: not other.execute("select from pg_stat_activity where pid = %s", [process_id]).rowcount)


def test_the_command_supervises_processes(node):
    command = [sys.executable, "-m", "django", "raftqueue_worker", "--processes", "2", "--queue", "other", "--concurrency", "3"]
    environment = os.environ | {"RAFTQUEUE_SERVER": node.url}
    with subprocess.Popen(command, cwd=HERE, env=environment, stderr=subprocess.PIPE, text=True) as process:
        try:
            result = tasks.parent_process.using(queue_name="other").enqueue()
            assert node.client.wait_for_result(result.id, PATIENCE_SECONDS) == process.pid
        finally:
            process.terminate()
            output = process.communicate(timeout=PATIENCE_SECONDS)[1]
    assert (process.returncode, output.count("Started worker process")) == (0, 2), output
    assert "Processing other with concurrency 3." in output


def test_the_module_passes_mypy(tmp_path):
    # Most of Django has no annotations. The python suite checks the rest of the package.
    options = ["--strict", "--follow-untyped-imports", "--allow-untyped-calls", "--follow-imports=silent"]
    package = HERE.parents[2] / "clients/python/src/raftqueue/django"
    subprocess.run(["mypy", *options, "--cache-dir", tmp_path, package], check=True)


GUIDE_SETTINGS = """
INSTALLED_APPS += ["shop"]
DATABASES = {"default": {"ENGINE": "django.db.backends.postgresql", "NAME": "guide-%s"}}
"""

GUIDE_TESTS = """
import subprocess
from django.db import connection
from . import accounts, jobs, tasks

class OtherExampleTests(TransactionTestCase):
    def test_the_schedule_and_the_handler(self):
        node = self.enterContext(LocalNode())
        User.objects.bulk_create([User(username="ada"), User(username="grace", is_active=False)])
        tasks.create_schedules()
        node.client.run_schedule("delete-inactive-users")
        node.drain(create_worker())
        job = node.client.enqueue("statistics", type="count-users")
        node.drain(jobs.worker)
        self.assertEqual(1, node.client.get_job(job.id).result)

    def test_the_outbox(self):
        with connection.cursor() as cursor:
            cursor.execute(subprocess.check_output(["raftqueue", "relay", "--print-schema", "postgres"], text=True))
            accounts.sign_up("ada@example.org")
            cursor.execute("select queue, job::json->>'priority', job::json->>'maxAttempts' from raftqueue_outbox")
            self.assertEqual([("mail", "9", "5")], cursor.fetchall())
"""


def test_the_guide(tmp_path):
    environment = {name: value for name, value in os.environ.items() if name != "DJANGO_SETTINGS_MODULE"}

    def run(*arguments):
        process = subprocess.run([sys.executable, *arguments], cwd=tmp_path, env=environment, capture_output=True, text=True)
        assert process.returncode == 0, process.stderr
        return process.stderr

    run("-m", "django", "startproject", "mysite", ".")
    run("manage.py", "startapp", "shop")
    guide = (HERE.parents[2] / "docs/guides/python/django.md").read_text(encoding="utf-8")
    files = re.findall(r"^```python\n# (\S+)\n(.*?)^```", guide, re.MULTILINE | re.DOTALL)
    assert len(files) == guide.count("```python")
    for path, code in [*files, ("mysite/settings.py", GUIDE_SETTINGS % uuid.uuid4().hex), ("shop/tests.py", GUIDE_TESTS)]:
        with (tmp_path / path).open("a") as file:
            file.write(code)
    assert "Ran 3 tests" in run("manage.py", "test")
