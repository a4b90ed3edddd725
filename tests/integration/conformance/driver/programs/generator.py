"""Generates a handler program from a seed.

The first word of a label selects the response to it; see `model.respond`. A `pause` has no effect, and only marks a position.
"""

import itertools
import random
from dataclasses import dataclass

from .model import Model
from .syntax import ask, event, external, loop, repeat, step, then, together, try_catch, wait

# The cost of a program grows with the square of its positions.
POSITIONS = range(10, 31)
MAX_DEPTH = 3

# Each has a sequential meaning that a worker cannot preserve across an interruption.
MISTAKES = [
    loop("m", 2, then("mail$"), ask("work m$")),
    loop("m", 2, ask("pause m$"), step("m-constant", ask("work m$"))),
    repeat(2, ask("pause m$"), step("m$", step("m-constant", ask("work m$")))),
    loop("m", 2, ask("pause m$"), loop("m-constant", 2, ask("work m$"))),
    loop("m", 2, ask("pause m$"), wait("m-constant", "rows m$", lazy=True)),
    step("m", ask("work m"), wait("m", "rows m")),
    step("m", then("mail")),
    together([wait("m1", "rows m1")], [wait("m2", "rows m2")]),
]
SEEDS_PER_MISTAKE = 6


@dataclass(frozen=True)
class Program:
    """A worker may reject a program only if it `has_mistake`."""

    title: str
    body: list
    has_mistake: bool


def generate(seed):
    rng = random.Random(seed)
    body = []
    while len(Model(body).positions) not in POSITIONS:
        body = _Generator(rng).block(set(), depth=0)
    has_mistake = seed % SEEDS_PER_MISTAKE == 0
    if has_mistake:
        body.insert(rng.randrange(len(body)), MISTAKES[seed // SEEDS_PER_MISTAKE % len(MISTAKES)])
    return Program(f"--scenario generated_programs --seed {seed} --programs 1", body, has_mistake)


class _Generator:
    """Follows the rules for handlers in docs/guides/long-jobs.md. `banned` has the operations that the context rules out."""

    def __init__(self, rng):
        self._rng = rng
        self._numbers = itertools.count()

    def block(self, banned, depth):
        kinds = ["work", "work", "then", "wait", "event"]
        if depth < MAX_DEPTH:
            kinds += ["step", "loop", "loop", "repeat", "try", "all"]
        length = self._rng.randint(1, 2) if depth else self._rng.randint(2, 4)
        body = [ask(self._name("pause"))]
        for kind in self._rng.choices([kind for kind in kinds if kind not in banned], k=length):
            body += [*self._operations(kind, banned, depth + 1), ask(self._name("pause"))]
        return body

    def _operations(self, kind, banned, depth):
        rng, name = self._rng, self._name(kind)
        match kind:
            case "work":
                return [step(name, ask(name))]
            case "then":
                return [then(name)]
            case "wait":
                return [wait(name, self._name(rng.choice(["rows", "rows", "empty"])), lazy=rng.random() < 0.5)]
            case "event":
                name = self._name(rng.choice(["approve", "reject"]))
                return [external(name), ask(self._name("pause")), event(name)]
            case "step":
                return [step(name, *self.block({"then", "wait", "event"}, depth))]
            case "loop":
                inner = self.block(banned | {"then"}, depth) if rng.random() < 0.7 else []
                return [loop(name, rng.randint(1, 3), *inner, ask(self._name("work")))]
            case "repeat":
                return [repeat(2, *self.block(banned, depth))]
            case "try":
                failing = step(name, ask(self._name(rng.choice(["decline", "decline", "work"]))))
                if rng.random() < 0.3:
                    failing = step(self._name("step"), *self._operations("work", banned, depth), failing)
                return [try_catch([failing], self.block(banned, depth))]
            case "all":
                return [together(*(self.block(banned | {"wait", "event", "loop"}, depth) for _ in range(2)))]

    def _name(self, word):
        return f"{word} {next(self._numbers)}$"
