"""After a commit, the application's hooks and the tasks cannot cancel each other."""

from contextlib import nullcontext
from functools import partial

import pytest
import test_django
from django.db import IntegrityError, connection, transaction
from django.db.transaction import atomic, on_commit
from django.tasks.signals import task_enqueued
from django.test import TestCase
from test_django import finished, tasks

import raftqueue

node, configure = test_django.node, test_django.configure
enqueue = tasks.add.enqueue
TOO_LARGE = "x" * 2**21


@pytest.fixture
def events():
    """Records the first argument of each task that the cluster has stored."""
    events = []

    def record(task_result, **_):
        events.append(task_result.args[0])

    task_enqueued.connect(record)
    yield events
    task_enqueued.disconnect(record)


def fail(error=LookupError):
    raise error


@pytest.mark.parametrize("error", [LookupError, SystemExit])
def test_a_failing_hook_discards_only_the_applications_hooks(node, events, error):
    with pytest.raises(error), atomic():
        on_commit(lambda: events.append("earlier"))
        enqueue(1)
        on_commit(partial(fail, error))
        on_commit(lambda: events.append("later"))
        with atomic():
            enqueue(2)
            transaction.set_rollback(True)
        result = atomic(enqueue)(3)
    atomic(enqueue)(4)
    assert events == ["earlier", 1, 3, 4]
    assert finished(node, result).return_value == 3


@pytest.mark.parametrize("block", [nullcontext, partial(TestCase.captureOnCommitCallbacks, execute=True)])
def test_a_failing_task_is_raised_after_all_hooks(events, block):
    with pytest.raises(raftqueue.RaftQueueError, match="may be lost"), atomic(), block():
        enqueue(TOO_LARGE)
        on_commit(fail, robust=True)
        enqueue(1)
        on_commit(lambda: events.append("later"))
    assert events == [1, "later"]


@pytest.mark.parametrize(("hook", "raised"), [(fail, LookupError), (list, raftqueue.RaftQueueError)])
def test_every_failure_is_reported(caplog, hook, raised):
    with pytest.raises(raised) as caught, atomic():
        first = enqueue(TOO_LARGE)
        on_commit(hook)
        second = enqueue(TOO_LARGE)
    for result in (first, second):
        assert result.id in caplog.text
        assert caught.match(result.id)


def test_hooks_can_enqueue_and_commit(events):
    @atomic
    def nested():
        on_commit(fail)
        enqueue(2)

    with pytest.raises(LookupError), atomic():
        on_commit(partial(enqueue, 1))
        on_commit(nested)
        enqueue(3)
    assert events == [1, 2, 3]


def test_a_task_survives_failing_hooks_in_both_databases(events, caplog):
    with pytest.raises(LookupError), atomic("second"):
        on_commit(fail, "second")
        with pytest.raises(LookupError), atomic():
            on_commit(fail)
            enqueue(1)
        assert events == []
    assert (events, caplog.text) == ([1], "")


def test_a_rollback_of_only_one_database_is_reported(events, caplog):
    with pytest.raises(LookupError), atomic("second"), atomic():
        on_commit(fail)
        result = enqueue(1)
    assert events == []
    assert f"({result.id}) was discarded" in caplog.text


def test_a_captured_hook_sends_its_task_once(events):
    with atomic():
        on_commit(lambda: events.append("outside"))
        with TestCase.captureOnCommitCallbacks() as callbacks:
            enqueue(1)
        assert (len(callbacks), events) == (1, [])
        callbacks[0]()
    assert events == [1, "outside"]


def test_a_failed_commit_sends_nothing(events):
    with pytest.raises(IntegrityError), atomic(), connection.cursor() as cursor:
        cursor.execute("create temp table orders (id int unique initially deferred); insert into orders values (1), (1)")
        enqueue(1)
    atomic(enqueue)(2)
    assert events == [2]
