"""Tasks that are enqueued in transactions, and the results and signals of tasks."""

import subprocess
from contextlib import contextmanager, nullcontext
from unittest.mock import patch

import django.test
import pytest
import test_django
from asgiref.sync import async_to_sync
from django.db import connection, transaction
from django.http import QueryDict
from django.tasks.exceptions import TaskResultDoesNotExist
from django.utils.translation import gettext_lazy
from test_django import both_kinds, finished, tasks, until

import raftqueue
from raftqueue.django import _settings, create_worker

node, configure, signals = test_django.node, test_django.configure, test_django.signals


def new_backend():
    """Returns a backend that remembers nothing, like that of another process."""
    _settings._by_alias.clear()
    return test_django.task_backends.create_connection("default")


def test_a_task_waits_for_all_databases_and_ends_with_its_savepoint(node, signals):
    with transaction.atomic("second"):
        with transaction.atomic():
            kept = async_to_sync(tasks.ends.aenqueue)("well")
            with transaction.atomic():
                dropped = tasks.ends.enqueue("well")
                transaction.set_rollback(True)
        assert (finished(node, kept).status, signals) == ("READY", [])
    assert finished(node, kept) == new_backend().get_result(kept.id)
    assert signals == ["READY", "RUNNING", "SUCCESSFUL"]
    with pytest.raises(TaskResultDoesNotExist):
        dropped.refresh()


def test_a_generated_id_outlasts_a_retry_and_a_dead_letter_queue(node):
    result = finished(node, transaction.atomic(tasks.ends.enqueue)("always"))
    job = new_backend().get_job(result.id)
    assert (job.state, job.tags) == ("dead", [])
    node.client.put_queue("default", dead_letter_queue="dead")
    node.client.retry_job(job.id)
    assert new_backend().get_result(result.id).status == "READY"
    node.drain(create_worker())
    until(lambda: node.client.get_job(job.id).state == "cancelled")
    node.client.put_queue("default")
    assert new_backend().get_result(result.id).status == "FAILED"


def test_a_queue_still_deduplicates_by_payload(node):
    node.client.put_queue("other", unique_by=["/args"])
    with transaction.atomic():
        first, second = (tasks.add.using(queue_name="other").enqueue(4) for _ in range(2))
    assert finished(node, second).return_value == new_backend().get_result(first.id).return_value == 4
    assert len(list(node.client.list_jobs("other"))) == 1


def test_a_failure_after_the_commit_is_raised_and_spares_other_tasks(node, caplog):
    with pytest.raises(raftqueue.RaftQueueError, match="may be lost"), transaction.atomic():
        lost, kept = tasks.add.enqueue("x" * 2**21), tasks.add.enqueue(1)
        with transaction.atomic():
            tasks.add.enqueue(2)
            transaction.set_rollback(True)
    assert [record.name for record in caplog.records if lost.id in record.message] == ["raftqueue"]
    assert finished(node, kept).return_value == 1


@pytest.mark.parametrize("value", [{1: 2}, gettext_lazy("Yes"), QueryDict("a=1&a=2"), {1}, float("nan"), b"\xff"], ids=type)
def test_an_argument_that_would_lose_data_is_rejected_before_the_commit(value):
    with transaction.atomic(), pytest.raises((TypeError, ValueError), match=r"kwargs\.second\.0"):
        tasks.add.enqueue([], second=[value])


def test_djangos_own_conversions_apply(node):
    assert finished(node, tasks.add.enqueue((QueryDict("a=1"),), [b"b"])).return_value == [{"a": "1"}, "b"]


@contextmanager
def manual_rollback():
    transaction.set_autocommit(False)
    try:
        yield
    finally:
        transaction.rollback()
        transaction.set_autocommit(True)


@pytest.mark.parametrize("block", [nullcontext, transaction.atomic])
def test_a_manual_transaction_needs_the_outbox(block):
    with manual_rollback(), block(), pytest.raises(transaction.TransactionManagementError, match="outbox"):
        tasks.add.enqueue(1)


def test_a_test_case_with_two_databases_can_run_its_commit_hooks(node):
    class Case(django.test.TestCase):
        databases = frozenset({"default", "second"})

    atomics = Case._enter_atomics()
    try:
        with Case.captureOnCommitCallbacks(execute=True):
            result = tasks.add.enqueue(3)
        assert new_backend().get_job(result.id).state == "ready"
    finally:
        Case._rollback_atomics(atomics)


def test_the_outbox_needs_no_cluster(node, configure, signals):
    configure(outbox=True)
    cursor = connection.cursor()
    cursor.execute("create schema tasks; alter role current_user set search_path = tasks; set search_path = tasks")
    try:
        cursor.execute(subprocess.check_output(["raftqueue", "relay", "--print-schema", "postgres"], text=True))
        with patch.object(raftqueue.Client, "enqueue", side_effect=AssertionError), transaction.atomic():
            result = tasks.add.enqueue(5)
        assert new_backend().get_result(result.id) == result
        with manual_rollback():
            dropped = tasks.add.enqueue(6)
        with pytest.raises(TaskResultDoesNotExist):
            dropped.refresh()
        with pytest.raises(ZeroDivisionError), transaction.atomic():
            transaction.on_commit(lambda: 1 / 0)
            tasks.ends.enqueue("well")
        assert signals == ["READY"]
        info = connection.connection.info
        database = f"postgres://{info.user}:{info.password}@{info.host}:{info.port}/{info.dbname}"
        subprocess.run(["raftqueue", "relay", database, "--drain", "--server", node.url], check=True)
        assert finished(node, result).return_value == 5
    finally:
        cursor.execute("drop schema tasks cascade; alter role current_user reset search_path; reset search_path")


@pytest.mark.parametrize(("priority", "stored"), [(-100, 0), (1, 1), (11, 5), (100, 9)])
def test_a_result_keeps_its_priority_and_time(node, priority, stored):
    result = tasks.add.using(priority=priority).enqueue(1)
    assert (tasks.add.get_result(result.id), node.client.get_job(result.id).priority) == (result, stored)


@both_kinds
@pytest.mark.parametrize(("how", "kind"), [("exit", SystemExit), ("datetime", TypeError)])
def test_an_error_is_reported_as_django_reports_it(node, signals, task, how, kind):
    error = finished(node, task.enqueue(how)).errors[-1]
    assert (error.exception_class, error.traceback[-1], signals[-1]) == (kind, "\n", "FAILED")


def test_a_task_that_outlasts_its_own_timeout_reports_a_failure(node, configure, signals):
    configure(tasks={tasks.ends.module_path: {"timeout": 2, "max_attempts": 1}})
    result = tasks.ends.enqueue("late")
    with test_django.running_worker():
        until(lambda: len(signals) == 3)
    assert (finished(node, result).status, signals) == ("FAILED", ["READY", "RUNNING", "FAILED"])
