"""A value arrives with the data that was written, or its write fails with an error that names the member."""

import collections
import dataclasses
import enum
import functools
import http
import math
import os
import random
import tempfile
import threading
import unittest
from datetime import date, datetime, time
from decimal import Decimal
from typing import Any
from unittest.mock import MagicMock
from uuid import UUID

import hypothesis
from hypothesis import strategies as st
from hypothesis.configuration import set_hypothesis_home_dir

import raftqueue
from raftqueue.outbox import JobOutbox
from raftqueue.testing import FakeJob
from tests.support import PATIENCE_SECONDS, Case, new_name

SEED = int(os.environ.get("SEED", random.getrandbits(32)))
REPLAY = f"Replay: SEED={SEED} python -m unittest {__name__}"
Point = collections.namedtuple("Point", "x y")


class Corner(enum.Enum):
    ORIGIN = (0, 0)
    OTHER = "other"


class Form(dict):
    def getlist(self, key):
        return ["first", self[key]]


def setUpModule():
    set_hypothesis_home_dir(unittest.enterModuleContext(tempfile.TemporaryDirectory()))


def for_all(strategy):
    settings = hypothesis.settings(max_examples=300, deadline=None, suppress_health_check=list(hypothesis.HealthCheck))
    return lambda test: hypothesis.seed(SEED)(settings(hypothesis.given(strategy)(test)))


def containers(items, keys):
    lists, dicts = st.lists(items, max_size=3), st.dictionaries(keys, items, max_size=3)
    return lists | lists.map(tuple) | st.builds(Point, items, items) | dicts | dicts.map(collections.OrderedDict)


def annotated_containers(cases):
    def wrap(case):
        hint, value = case
        record = dataclasses.make_dataclass("Record", [("field", hint)])
        others = [(list[hint], [value]), (dict[int, hint], {1: value}), (tuple[hint, int], (value, 1)), (str | hint, value)]
        return st.sampled_from([(record, record(value)), *others])

    return cases.flatmap(wrap)


SCALARS = st.one_of(st.none(), st.booleans(), st.integers(), st.floats(-1e308, 1e308), st.text(), st.from_type(http.HTTPStatus))
OBJECTS = {cls: st.from_type(cls) for cls in (float, bytes, date, datetime, time, UUID, Corner, frozenset[int])} | {
    Decimal: st.decimals(allow_nan=False),
    str: st.text("a\ud800"),
    frozenset: st.frozensets(st.tuples(st.integers())),
}
LEAVES = SCALARS | st.one_of(*OBJECTS.values())
VALID = st.recursive(SCALARS, lambda items: containers(items, st.text()), max_leaves=6)
ANY = st.recursive(LEAVES, lambda items: containers(items, SCALARS), max_leaves=3)
ANNOTATED = st.one_of(*(st.tuples(st.just(hint), values) for hint, values in {**OBJECTS, Any: ANY}.items()))


def data_of(value):
    """Removes the one difference that is allowed: a tuple arrives as a list."""
    if dataclasses.is_dataclass(value):
        return type(value), data_of(vars(value))
    if isinstance(value, dict):
        return {key: data_of(item) for key, item in value.items()}
    return list(map(data_of, value)) if isinstance(value, list | tuple) else value


def task_of(hint, receive=None):
    def function(member: hint):
        receive(member)

    return raftqueue.task("values")(function)


class PropertyTests(unittest.TestCase):
    def setUp(self):
        self.queue = new_name()
        self.client = self.enterContext(raftqueue.Client(request_timeout=PATIENCE_SECONDS, retry_for=PATIENCE_SECONDS))

    def round_trip(self, value):
        return self.client.get_job(self.client.enqueue(self.queue, {"member": value}).id).payload["member"]

    @for_all(VALID)
    def test_json_values_return_equal(self, value):
        hypothesis.note(REPLAY)
        self.assertEqual(data_of(value), self.round_trip(value))

    @for_all(ANY)
    def test_any_value_returns_equal_or_is_rejected(self, value):
        hypothesis.note(REPLAY)
        for write in (self.round_trip, lambda value: FakeJob().step("a", lambda: {"member": value})["member"]):
            try:
                self.assertEqual(data_of(value), write(value))
            except (TypeError, ValueError, raftqueue.PermanentError) as error:
                self.assertIn("member", str(error))

    @for_all(st.recursive(ANNOTATED, annotated_containers, max_leaves=3))
    def test_an_argument_arrives_equal_or_is_rejected(self, case):
        hypothesis.note(REPLAY)
        (hint, value), received = case, []
        task = task_of(hint, received.append)
        try:
            payload = task.bind(value).payload
        except TypeError as error:
            self.assertIn("member", str(error))
        else:
            task.handle(FakeJob(payload))
            self.assertEqual([data_of(value)], data_of(received))


CYCLE = []
CYCLE.append(CYCLE)
LOSSY = [{"member": [each]} for each in ({1: 2}, {None: 1}, math.nan, {1}, Decimal(1), b"a", "\ud800", Form(a="last"), CYCLE)]


def fail_with(details):
    raise raftqueue.PermanentError("declined", details=details)


class WritePathTests(Case):
    def test_every_call_names_the_member(self):
        client = self.enterContext(raftqueue.Client())
        writes = {
            "enqueue": lambda value: client.enqueue(self.queue, value),
            "batch": raftqueue.NewJob,
            "schedule": lambda value: client.put_schedule(self.queue, self.queue, value, every=10**6),
            "event result": lambda value: client.complete_job("none", value),
            "outbox": lambda value: JobOutbox().enqueue(MagicMock(), self.queue, value),
            "argument": task_of(Any).bind,
            "task result": lambda value: raftqueue.task("values")(lambda: value).handle(FakeJob()),
            "fake": FakeJob,
            "progress": lambda value: FakeJob().set_progress(value),
            "follow-up": lambda value: FakeJob().then(self.queue, value),
            "cursor": lambda value: FakeJob().cursor("a", 0).advance(value),
            "details": lambda value: FakeJob().step("a", fail_with, value),
        }
        for name, write in writes.items():
            with self.subTest(name):
                for value in LOSSY:
                    self.assertRaisesRegex((TypeError, ValueError, raftqueue.PermanentError), r"member\.0", write, value)

    def test_an_annotation_does_not_hide_a_loss(self):
        for hint, value in [(Corner, Corner.ORIGIN), (set, {(1, 2)}), (dict[str, str], Form(a="last"))]:
            with self.subTest(hint):
                self.assertRaisesRegex(TypeError, "member", task_of(hint).bind, value)

    def test_an_attribute_that_is_not_a_field_must_arrive_too(self):
        @dataclasses.dataclass
        class Cart:
            owner: str

            def __post_init__(self):
                self.items, self.lock = [], threading.Lock()

            @functools.cached_property
            def title(self):
                return self.owner.title()

        cart = Cart("ada")
        self.assertEqual("Ada", cart.title)
        task_of(Cart).bind(cart)
        cart.items.append("pen")
        self.assertRaisesRegex(TypeError, "items", task_of(Cart).bind, cart)

    async def test_a_rejected_outcome_does_not_repeat_the_handler(self):
        outcomes = [*LOSSY, raftqueue.Reschedule(0, payload=LOSSY[0])]
        self.start(lambda job: outcomes[job.payload])
        for job_id in await self.enqueue_all(range(len(outcomes))):
            job = await self.death(job_id)
            self.assertEqual(1, job.attempt)
            self.assertIn("member.0", job.error)

    async def test_invalid_progress_is_reported_once_and_does_not_fail_the_job(self):
        self.start(lambda job: [job.set_progress(value) for value in LOSSY])
        with self.assertLogs("raftqueue", "WARNING") as logs:
            await self.result(await self.enqueue(max_attempts=1))
        self.assertEqual(1, sum("progress.member.0" in line for line in logs.output))
