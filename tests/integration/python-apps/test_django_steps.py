"""Steps in Django's transactions and tasks."""

import django
import pytest
from django.conf import settings
from django.db import transaction
from django.tasks import task
from django.tasks.signals import task_finished

import raftqueue
from raftqueue.testing import FakeJob, LocalNode

settings.configure(
    DATABASES={alias: {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"} for alias in ("default", "other")},
    TASKS={"default": {"BACKEND": "raftqueue.django.TaskBackend", "QUEUES": ["steps"]}},
)
django.setup()
pytestmark = pytest.mark.django_db(databases="__all__")  # Each test runs inside the blocks of a `TestCase`.

CALLS = {
    "step": lambda job: job.step("credit", int),
    "replayed step": lambda job: job.step("debit", int),
    "advance": lambda job: job.cursor("row", 0).advance(1),
    "sleep": lambda job: job.sleep("pause", 1),
}


@pytest.mark.parametrize("alias", ["default", "other"])
@pytest.mark.parametrize("call", CALLS)
def test_a_call_in_a_transaction_is_rejected(call, alias):
    with pytest.raises(raftqueue.PermanentError, match=f"atomic of the database '{alias}'"), transaction.atomic(alias):
        CALLS[call](FakeJob(resume_state={"steps": {"debit": 0}}))


def test_a_step_can_contain_a_transaction_without_inner_steps():
    job = FakeJob()
    assert job.step("transfer", transaction.atomic(lambda: 1)) == 1
    with pytest.raises(raftqueue.PermanentError, match=r"'inner'.*atomic"):
        job.step("outer", transaction.atomic(lambda: job.step("inner", int)))


def test_a_plain_worker_rejects_a_wait_in_a_transaction():
    worker = raftqueue.Worker("plain")
    worker.handler()(transaction.atomic(lambda job: job.wait_for_jobs("parts", [])))
    with LocalNode() as node:
        job = node.client.enqueue("plain")
        node.drain(worker)
        assert "atomic" in node.client.get_job(job.id).error


@task(queue_name="steps", takes_context=True)
def export(context):
    job = context.job
    job.step("start", int)
    if not job.resume_state:
        return raftqueue.Snooze(0)
    return job.with_step_options(attempts=2).step("download", download)


def download():
    raise raftqueue.RetryError("Down.", 0)


def test_a_task_finishes_only_when_the_error_of_its_step_is_final(django_capture_on_commit_callbacks):
    from raftqueue.django import create_worker

    worker, finished = create_worker(), []

    def on_finished(task_result, **_):
        finished.append((task_result.attempts, task_result.errors[-1].exception_class))
        worker.stop()

    task_finished.connect(on_finished)
    with django_capture_on_commit_callbacks(execute=True):
        export.enqueue()
    worker.run()
    assert finished == [(2, raftqueue.StepError)]
