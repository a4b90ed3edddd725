"""One run of a program to its end, as a job or as a Temporal workflow."""

import itertools
from collections import defaultdict

from waiting import expect, require

from . import responses

STOP, FAILURE, LOST_LEASE = INTERRUPTIONS = "a stop", "a failure", "a lost lease"


class Execution:
    """The program is interrupted when it first reaches `position`. `asks` has its requests by label."""

    def __init__(self, body, interruption=None, position=None, respond=responses.respond):
        self.body, self.interruption, self.position = body, interruption, position
        self.id = self.interrupted_fence = None
        self.asks = defaultdict(list)
        self._respond = respond
        self._numbers = itertools.count()
        self._held = []
        self._succeeded = set()
        self._has_failed_loser = False

    def on_ask(self, event, response=None):
        """Records a request, and returns the responses that are now due."""
        label = event["label"]
        self.asks[label].append(event | {"number": next(self._numbers)})
        pending = [*self._held, (event, response or self._respond(label, len(self.asks[label])))]
        self._held, due = [], []
        for request, value in pending:
            if responses.awaited_label(request["label"]) in (None, *self.asks):
                due.append(value | {"ticket": request["ticket"]})
                if "value" in value:
                    self._succeeded.add(request["label"])
            elif self._is_interrupted(request):  # This run may never decide its race, and the worker waits for the loser.
                self._has_failed_loser = True
                due.append({"error": "Crash", "ticket": request["ticket"]})
            else:
                self._held.append((request, value))
        return due

    def check_effects(self, model):
        expect("the labels that only the program or only the model reached", set(self.asks) ^ set(model.positions), set())
        expect("the steps that were left without a result", model.required - self._succeeded, set())
        self._check_winners(model)
        for label, calls in model.calls.items():
            asks, allowed = self.asks[label], self._allowed_calls(model, label, calls)
            require(f"{label!r} is called {allowed} times ({len(asks)} calls)", len(asks) in allowed)
            for earlier in model.positions[label].done:
                ends = (0,) if earlier in model.detached else (0, -1)
                is_ordered = all(self.asks[earlier][end]["number"] < asks[end]["number"] for end in ends)
                require(f"{earlier!r} precedes {label!r}", is_ordered)

    def _check_winners(self, model):
        for label, (faster, slower, decided) in model.winners.items():
            first, *later = (each["argument"] for each in self.asks[label])
            require(f"every run has the same winner ({[first, *later]})", all(each == first for each in later))
            # A step that runs again repeats its race, in which the slower branch is no longer held back.
            allowed = [faster, slower] if len(self.asks[decided]) > 1 else [faster]
            require(f"the winner is one of {allowed} ({first})", any(each in first[0] for each in allowed))

    def _allowed_calls(self, model, label, calls):
        allowed = {calls}
        interruption = FAILURE if self.interruption == STOP and self._has_failed_loser else self.interruption
        if interruption == FAILURE and calls == responses.MAX_ATTEMPTS:
            allowed.add(calls - 1)  # A step has the attempts that its job has left.
        # Each effect directly precedes a position that is stored, so a stop repeats none of them.
        if interruption != STOP and any(map(self._is_interrupted, self.asks[label])):
            progress = model.positions[self.position]
            if label not in (progress.recorded if interruption == FAILURE else progress.stored):
                allowed.add(calls + 1)
        return allowed

    def _is_interrupted(self, request):
        return self.interrupted_fence is not None and request["fence"] == self.interrupted_fence
