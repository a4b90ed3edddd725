"""Typed tasks. The suite python-apps tests them with Pydantic and with current type checkers."""

import asyncio
import enum
import pickle
import threading
import unittest
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import UTC, date, datetime
from decimal import Decimal
from pathlib import Path
from typing import Literal, NewType, NotRequired, TypedDict
from uuid import UUID, uuid4
from zoneinfo import ZoneInfo

import raftqueue
from raftqueue.testing import FakeJob
from tests.support import PATIENCE_SECONDS, Case, new_name, until

NOON = datetime(2030, 1, 2, 12, tzinfo=UTC)


class Size(enum.Enum):
    SMALL = "s"


class Address(TypedDict):
    city: str
    floor: "NotRequired[int]"


@dataclass
class Part:
    price: Decimal
    parts: list["Part"] = field(default_factory=list)


@dataclass
class SpecialPart(Part):
    discount: int = 0


@dataclass(frozen=True)
class Ticket:
    id: UUID = field(init=False, default_factory=uuid4)
    lock: object = field(init=False, default_factory=threading.Lock, compare=False)


@dataclass
class Price:
    cents: int

    def __post_init__(self):
        self.cents *= 100


@raftqueue.task("parts")
def total(part: Part, *, count: int = 1) -> Decimal:
    return part.price * count


def identity(hint):
    def function(value: hint) -> hint:
        return value

    return raftqueue.task("unused")(function)


class ConversionTests(unittest.TestCase):
    def test_values_survive_their_json_form(self):
        cases = [
            (datetime, NOON, "2030-01-02T12:00:00+00:00"),
            (date | None, NOON.date(), "2030-01-02"),
            (date | None, None, None),
            (datetime | date, NOON.date(), "2030-01-02"),
            (datetime | date, NOON, "2030-01-02T12:00:00+00:00"),
            (Ticket, ticket := Ticket(), {"id": str(ticket.id)}),
            (UUID, UUID(int=1), "00000000-0000-0000-0000-000000000001"),
            (Size, Size.SMALL, "s"),
            (Literal["a", Size.SMALL], Size.SMALL, "s"),
            (NewType("Id", int), 7, 7),
            (float, 2, 2),
            (Path, Path("a/b.pdf"), "a/b.pdf"),
            (bytes, b"\xff\0", "/wA="),
            (dict[int, Size], {-7: Size.SMALL}, {"-7": "s"}),
            (tuple[int, Size], (1, Size.SMALL), [1, "s"]),
            (tuple[int, ...], (1, 2), [1, 2]),
            (set[str], set("fedcba"), list("abcdef")),
            (Mapping[str, Sequence[Size]], {"a": [Size.SMALL]}, {"a": ["s"]}),
            (dict, {"a": [1]}, {"a": [1]}),
            (Address, {"city": "Oslo"}, {"city": "Oslo"}),
            (Part, Part(Decimal("1.10"), [Part(Decimal(2))]), {"price": "1.10", "parts": [{"price": "2", "parts": []}]}),
        ]
        for hint, value, stored in cases:
            with self.subTest(hint):
                self.assertEqual({"value": stored}, identity(hint).bind(value).payload)
                self.assertEqual(value, identity(hint).parse_result(stored))

    def test_a_value_of_another_type_is_rejected_in_both_directions(self):
        cases = [
            (int, True),
            (int, 1.5),
            (Path, 1),
            (bytes, "?"),
            (dict[int, int], {"07": 1}),
            (dict[int, int], {True: 1}),
            (str, None),
            (Sequence[str], "ab"),
            (tuple[int, int], [1]),
            (Literal[1], True),
            (Size, "xl"),
            (Decimal, "much"),
            (dict[str, int], {1: 1}),
            (Address, {"floor": 1}),
            (Address, {"city": "Oslo", "flor": 1}),
            (date, NOON),
            (Part, SpecialPart(Decimal(1))),
        ]
        for hint, value in cases:
            with self.subTest(hint):
                self.assertRaisesRegex(TypeError, "Invalid argument.*: value", identity(hint).bind, value)
                self.assertRaisesRegex(ValueError, "Invalid result", identity(hint).parse_result, value)

    def test_a_value_that_would_arrive_changed_is_rejected(self):
        for hint, value in [(Price, Price(1)), (str | UUID, uuid4()), (list[Decimal | str], ["007"])]:
            with self.subTest(hint):
                self.assertRaisesRegex(TypeError, "value.*would", identity(hint).bind, value)

                def produce(value=value) -> hint:
                    return value

                self.assertRaisesRegex(raftqueue.PermanentError, "would", raftqueue.task("q")(produce).handle, FakeJob())

    def test_further_keyword_arguments_are_members_of_the_payload(self):
        @raftqueue.task("unused")
        def suffixes(count: int, **files: Path) -> list[str]:
            return [file.suffix for file in files.values()] * count

        payload = suffixes.bind(1, scan=Path("a.pdf"), files=Path("b.zip")).payload
        self.assertEqual({"count": 1, "scan": "a.pdf", "files": "b.zip"}, payload)
        self.assertEqual([".pdf", ".zip"], suffixes.handle(FakeJob(payload)))
        self.assertRaisesRegex(TypeError, "scan", suffixes.bind, 1, scan=2)

    def test_a_time_zone_becomes_an_offset_even_in_a_repeated_hour(self):
        time = datetime(2030, 10, 27, 2, 30, fold=1, tzinfo=ZoneInfo("Europe/Berlin"))
        self.assertEqual({"value": "2030-10-27T02:30:00+01:00"}, identity(datetime).bind(time).payload)

    def test_delay_and_run_at_replace_each_other(self):
        job, call = FakeJob(), total.bind(Part(Decimal(1)))
        job.then(call.with_options(delay=60), run_at=NOON)
        job.then(call.with_options(run_at=NOON), delay=0)
        job.then(call.with_options(delay=60), run_at=None)
        self.assertEqual([{"runAt"}, {"delayMs"}, {"delayMs"}], [{"runAt", "delayMs"} & set(each.raw) for each in job.follow_ups])

    def test_a_step_converts_its_result_by_its_annotation(self):
        async def parts() -> list[Part]:
            return [Part(Decimal(2))]

        def inexact() -> dict[str, str]:
            return {"count": 1}

        def wrong() -> Part:
            return SpecialPart(Decimal(1))

        def steps(job):
            return job.step("a", total, Part(Decimal(3))), asyncio.run(job.step_async("b", parts)), job.step("c", inexact)

        expected = Decimal(3), [Part(Decimal(2))], {"count": 1}
        self.assertEqual(expected, steps(job := FakeJob()))
        self.assertEqual(expected, steps(FakeJob(resume_state=job.stored_state)))
        self.assertRaisesRegex(raftqueue.PermanentError, "step 'd'.*expected Part", job.step, "d", wrong)
        outdated = FakeJob(resume_state={"steps": {"a": "much"}})
        self.assertRaisesRegex(raftqueue.PermanentError, "step 'a'.*not a valid Decimal", steps, outdated)

    def test_a_set_cannot_hold_a_list(self):
        self.assertRaisesRegex(ValueError, "Invalid result", identity(set).parse_result, [[1]])

    def test_mistakes_are_reported_before_a_job_exists(self):
        call = total.bind(Part(Decimal(1)))
        mistakes = {
            "missing a required argument": total.bind,
            "has no JSON form": lambda: raftqueue.Worker(tasks=[identity(threading.Thread)]),
            "stored by name": lambda: raftqueue.task("q")(lambda *values: None).bind(),
            "Call the decorator": lambda: raftqueue.task(len),
            "not a job option": lambda: raftqueue.task("q", dealy=1)(len),
            "is not a task": lambda: raftqueue.Worker(tasks=[len]),
            "already has a handler": lambda: raftqueue.Worker(tasks=[total, total]),
            "'other' already has": lambda: raftqueue.Worker("other", tasks=[identity(int), identity(str)]),
            "is a task": lambda: raftqueue.Worker("parts").handler("total")(total),
            "Pass it to the worker": lambda: raftqueue.Worker("parts").batch_handler("total")(total),
            "bind method": lambda: raftqueue.Client().enqueue(total),
            "determines the payload": lambda: raftqueue.Client().enqueue(call, 1),
            "and the type": lambda: call.with_options(type="other"),
            "belongs to the queue 'parts'": lambda: raftqueue.Client().enqueue_many("other", [call]),
            "No task is running": raftqueue.current_job,
        }
        for text, mistake in mistakes.items():
            self.assertRaisesRegex((TypeError, ValueError, RuntimeError), text, mistake)

    def test_a_task_is_still_a_function(self):
        self.assertEqual(("total", 6), (total.__name__, total(Part(Decimal(2)), count=3)))
        self.assertIs(total, pickle.loads(pickle.dumps(total)))


class TaskTests(Case):
    async def test_both_clients_enqueue_both_kinds_of_tasks(self):
        @raftqueue.task(self.queue, priority=7, max_attempts=3)
        def double(part: Part) -> tuple[Part, str]:
            return Part(part.price * 2), raftqueue.current_job().id

        @raftqueue.task(new_name(), type="day")
        async def day_of(time: datetime = NOON) -> date | raftqueue.Reschedule:
            await asyncio.sleep(0)
            return time.date() if raftqueue.current_job().runs else raftqueue.Reschedule(0)

        self.run_worker(raftqueue.Worker(tasks=[double, day_of]))
        job = await self.client.enqueue(double.bind(Part(Decimal(2))), priority=9)
        self.assertEqual((Part(Decimal(4)), job.id), await self.result(job))
        stored = await self.client.get_job(job.id)
        self.assertEqual((self.queue, "double", 9, 3), (stored.queue, stored.type, stored.priority, stored.max_attempts))
        with raftqueue.Client(request_timeout=PATIENCE_SECONDS) as client:
            day = await asyncio.to_thread(lambda: client.wait_for_result(client.enqueue(day_of.bind()), PATIENCE_SECONDS))
        self.assertEqual(NOON.date(), day)
        self.assertEqual("2030-01-02", await self.result((await self.client.enqueue(day_of.queue, type="day")).id))

    async def test_the_results_of_enqueue_many_can_be_awaited(self):
        @raftqueue.task(self.queue)
        def day() -> date:
            return NOON.date()

        self.run_worker(raftqueue.Worker(tasks=[day]))
        calls = [day.bind(), raftqueue.NewJob(type="day")]
        with raftqueue.Client(request_timeout=PATIENCE_SECONDS) as client:
            jobs = await asyncio.to_thread(client.enqueue_many, self.queue, iter(calls))
        jobs += await self.client.enqueue_many(self.queue, iter(calls))
        self.assertEqual([NOON.date(), "2030-01-02"] * 2, [await self.result(job) for job in jobs])

    async def test_a_task_runs_in_every_given_queue_that_has_no_task_of_its_type(self):
        slow, other = new_name(), new_name()
        own = raftqueue.task(self.queue, type="where")(lambda: raftqueue.current_job().queue)
        namesake = raftqueue.task(other, type="where")(lambda: "namesake")
        self.run_worker(raftqueue.Worker([slow], tasks=[own]))
        self.run_worker(raftqueue.Worker([self.queue, other], tasks=[own, namesake]))
        jobs = [await self.client.enqueue(queue, type="where") for queue in (self.queue, slow, other)]
        self.assertEqual([self.queue, slow, "namesake"], [await self.result(job.id) for job in jobs])

    async def test_a_task_is_a_child_a_follow_up_and_a_scheduled_job(self):
        seen = []

        @raftqueue.task(self.queue, tags=["note"])
        def note(size: Size, origin: str) -> Size:
            seen.append((size, origin, raftqueue.current_job().tags))
            return size

        @raftqueue.task(self.queue)
        def parent() -> None:
            job = raftqueue.current_job()
            [child] = job.wait_for_jobs("children", [note.bind(Size.SMALL, "child").with_options(tags=["own"])])
            job.then(note.bind(note.parse_result(child.result), "follow-up"))

        self.run_worker(raftqueue.Worker(tasks=[note, parent]))
        await self.client.enqueue_many(self.queue, [parent.bind()])
        await self.client.put_schedule(self.queue, note.bind(Size.SMALL, "schedule"), cron="0 0 29 2 *")
        await self.client.run_schedule(self.queue)
        await self.client.delete_schedule(self.queue)
        await until(lambda: len(seen) == 3)
        origins = {"child": ["own"], "follow-up": ["note"], "schedule": ["note"]}
        self.assertCountEqual([(Size.SMALL, origin, tags) for origin, tags in origins.items()], seen)

    async def test_an_invalid_payload_or_result_is_not_retried_but_an_exception_is(self):
        @raftqueue.task(self.queue)
        def price(part: Part) -> int:
            if part.price == 0:
                raise ValueError("No price.")
            return part.price

        self.run_worker(raftqueue.Worker(tasks=[price]))
        cases = {
            "Invalid payload for the task 'price': part.parts.0.price: a value is required": {"price": "1", "parts": [{}]},
            "Invalid result of the task 'price': expected int, but got Decimal": {"price": "1"},
            "ValueError: No price.": {"price": "0"},
        }
        retry = raftqueue.Backoff("fixed", base=0.01)
        ids = await self.enqueue_all([{"part": part} for part in cases.values()], type="price", max_attempts=2, retry=retry)
        jobs = [await self.death(job_id) for job_id in ids]
        self.assertEqual(list(cases), [job.error.splitlines()[0] for job in jobs])
        self.assertEqual([1, 1, 2], [job.attempt for job in jobs])


class DeclarationTests(unittest.TestCase):
    def test_two_files_cannot_share_a_queue_and_an_implicit_type(self):
        def declare(file, queue, **options):
            namespace = {"__file__": file} if file else {}
            exec("import functools\n@functools.singledispatch\ndef run_task(order: int): pass", namespace)
            raftqueue.task(queue, **options)(namespace["run_task"])

        queue = new_name()
        declare("billing.py", queue)
        with self.assertRaisesRegex(ValueError, r"billing\.py and .*mail\.py.*type="):
            declare("mail.py", queue)
        declare("./billing.py", queue)  # A reload, or the main module under its own name
        declare(None, queue)  # A notebook
        declare("mail.py", new_name())
        declare("mail.py", queue, type="run_task")
