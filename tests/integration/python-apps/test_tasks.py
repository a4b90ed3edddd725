"""Typed tasks with Pydantic, current syntax and current type checkers."""

import asyncio
import os
import re
import subprocess
import sys
import uuid
from datetime import UTC, datetime
from pathlib import Path
from typing import Literal

import pytest
from pydantic import AliasGenerator, BaseModel, ConfigDict, Field, RootModel, SecretStr

import raftqueue
from raftqueue.testing import FakeJob

PATIENCE_SECONDS = 120
ROOT = Path(__file__).parents[3]
QUEUE = "tasks-" + uuid.uuid4().hex


class Order(BaseModel):
    model_config = ConfigDict(strict=True)

    cents: int = Field(gt=0)
    placed_at: datetime = Field(alias="placedAt")


@raftqueue.task(QUEUE)
async def largest(orders: list[Order]) -> Order | None:
    return max(orders, key=lambda order: order.cents, default=None)


def test_models_are_payloads_and_results_and_their_constraints_hold():
    orders = [Order(cents=cents, placedAt=datetime(2030, 1, 1, tzinfo=UTC)) for cents in (1, 2)]

    async def main():
        worker = raftqueue.Worker(tasks=[largest])
        running = asyncio.create_task(worker.run_async())
        async with raftqueue.AsyncClient(request_timeout=PATIENCE_SECONDS) as client:
            try:
                assert await client.wait_for_result(await client.enqueue(largest.bind(orders)), PATIENCE_SECONDS) == orders[1]
                invalid = await client.enqueue(QUEUE, {"orders": [{"cents": 0, "placedAt": "hunter2"}]})
                with pytest.raises(raftqueue.JobDeadError, match=r"orders\.0: not a valid Order: cents: greater_than") as caught:
                    await client.wait_for_result(invalid.id, PATIENCE_SECONDS)
                assert caught.value.job.attempt == 1
                assert "hunter2" not in caught.value.job.error
            finally:
                worker.stop()
                await running

    asyncio.run(main())


class Aliased(BaseModel):
    written: bool = Field(False, serialization_alias="Written")
    read: bool = Field(False, validation_alias="Read")


class Generated(BaseModel):
    model_config = ConfigDict(alias_generator=AliasGenerator(serialization_alias=str.upper))

    dry_run: bool = False


class Email(BaseModel):
    to: str


class Sms(BaseModel):
    to: str
    phone: str


class Patch(BaseModel):
    kind: Literal["patch"] = "patch"
    id: uuid.UUID = Field(default_factory=uuid.uuid4)
    name: str | None = None
    email: str | None = None


class Patches(BaseModel):
    by_user: RootModel[dict[str, list[Patch]]]


class Letter(Email):
    street: str


class Outgoing(BaseModel):
    message: Email | None = None
    password: SecretStr | None = None


def delivered(hint, value):
    """Passes a value through a task's payload, a step and the task's result."""

    def keep(value: hint) -> hint:
        return value

    @raftqueue.task("unused")
    def echo(value: hint) -> hint:
        return raftqueue.current_job().step("keep", keep, value)

    return echo.parse_result(echo.handle(FakeJob(echo.bind(value).payload)))


@pytest.mark.parametrize(
    ("hint", "value"),
    [
        (Aliased, Aliased(written=True)),
        (Aliased, Aliased(Read=True)),
        (Generated, Generated(dry_run=True)),
        (Email | Sms, Sms(to="ada", phone="1")),
        (Email | Sms, Email(to="ada")),
    ],
)
def test_a_model_arrives_unchanged(hint, value):
    assert delivered(hint, value) == value


def test_unset_fields_stay_unset_unless_their_value_is_needed():
    patch = Patch(name=None)
    [arrived] = delivered(Patches, Patches(by_user={"ada": [patch]})).by_user.root["ada"]
    assert arrived.model_dump(exclude_unset=True) == {"kind": "patch", "id": patch.id, "name": None}


@pytest.mark.parametrize(
    ("value", "problem"),
    [
        (Outgoing(message=Letter(to="ada", street="Main")), "value.message: the Letter would arrive as Email"),
        (Outgoing(password="secret"), "value.password: the SecretStr would change"),
    ],
)
def test_a_model_that_would_change_is_rejected(value, problem):
    with pytest.raises(TypeError, match=problem):
        delivered(Outgoing, value)


def test_an_annotation_can_be_a_recursive_alias_that_is_defined_later():
    names = {"raftqueue": raftqueue}
    # The repository's code is parsed as Python 3.11, which has no type statement.
    exec("@raftqueue.task('q')\ndef walk(tree: Tree) -> None: ...\ntype Tree = int | tuple[Tree, ...]", names)
    assert names["walk"].bind((1, (2,))).payload == {"tree": [1, [2]]}
    with pytest.raises(TypeError, match="but got str"):
        names["walk"].bind((1, ("2",)))


@pytest.mark.parametrize("command", [["mypy", "--strict", "--cache-dir", os.devnull], ["pyright"]], ids=["mypy", "pyright"])
def test_a_type_checker_rejects_exactly_the_wrong_lines(command):
    path = Path(__file__).with_name("typed_tasks.py")
    wrong = {number for number, line in enumerate(path.read_text().splitlines(), 1) if line.endswith("# wrong")}
    output = subprocess.run([*command, path], capture_output=True, text=True).stdout
    assert {int(number) for number in re.findall(r"typed_tasks\.py:(\d+):(?:\d+ -)? error", output)} == wrong, output


def test_the_examples_of_the_guide(tmp_path):
    guide = (ROOT / "docs/guides/python/tasks.md").read_text(encoding="utf-8")
    for code, name in re.findall(r"(?ms)^```python\n(# (\w+\.py)\n.*?)^```", guide):
        (tmp_path / name).write_text(code)

    def python(*arguments):
        ended = subprocess.run([sys.executable, *arguments], cwd=tmp_path, capture_output=True, text=True)
        assert ended.returncode == 0, ended.stdout + ended.stderr
        return ended.stdout

    with subprocess.Popen([sys.executable, "-u", "shop.py"], cwd=tmp_path, stdout=subprocess.PIPE, text=True) as worker:
        try:
            assert python("checkout.py") == "R-7 19.90\n"
            assert worker.stdout.readline() == "Sending R-7\n"
        finally:
            worker.terminate()
    # The suite python cannot check the OpenTelemetry module, because it does not install that library.
    python("-m", "mypy", "--strict", ".", ROOT / "clients/python/src/raftqueue/otel")
