"""Interrupts programs at every position in every way, and compares each execution with the model."""

import json
from collections import defaultdict

from waiting import Failure, expect, require

from .execution import FAILURE, INTERRUPTIONS, Execution
from .generator import MISTAKES, Program, generate
from .model import Model
from .responses import MAX_ATTEMPTS
from .syntax import ask
from .world import World

PROGRAMS_PER_RESTART = 6


def generated_programs(t, seeds, earlier_commands):
    world, rejected, executions = World(t), 0, 0
    programs = [generate(seed, is_blocking=t.language == "python-threads") for seed in seeds]
    for first in range(0, len(seeds), PROGRAMS_PER_RESTART):
        if earlier_commands:
            world.switch_until_restart(earlier_commands[t.language])
        for rejections in compare(t, world, programs[first : first + PROGRAMS_PER_RESTART]):
            rejected += any(rejections)
            executions += len(rejections)
        world.clear()
    return f"{len(seeds) - rejected} programs agreed, and {rejected} with a mistake were rejected; {executions} executions"


def mistakes_lose_no_work(t):
    compare(t, World(t), [Program("--scenario mistakes_lose_no_work", [each, ask("pause end")], True) for each in MISTAKES])


def compare(t, world, programs):
    """Returns, for each execution of each program, whether the worker rejected it."""
    models = [Model(program.body) for program in programs]
    groups = [list(_executions(program, model)) for program, model in zip(programs, models, strict=True)]
    jobs = {job["id"]: job for job in world.run(*(execution for group in groups for execution in group))}
    created = defaultdict(list)
    for job in t.cluster.jobs(t.queue) + t.cluster.jobs(world.follow_ups):
        created[job.get("parent")].append(job)
    rejected = set()
    for program, model, group in zip(programs, models, groups, strict=True):
        for execution in group:
            job = jobs[execution.id]
            if program.has_mistake and is_rejected(job) and not (model.error and model.error.label in job["error"]):
                rejected.add(execution)
                continue
            try:
                _check_outcome(model, job, created[execution.id], world.follow_ups)
                execution.check_effects(model)
                if execution.interruption is None:
                    _check_timeline(model, t.cluster.call("GET", f"/v1/jobs/{execution.id}/logs")["logs"])
                    if model.error:
                        _check_retry(model, world, execution)
            except Failure as failure:
                how = f"after {execution.interruption} at {execution.position!r}" if execution.position else "uninterrupted"
                replay = f"tests/integration/conformance/run.sh {program.title}"
                raise Failure(f"{how}: {failure}\nReplay: {replay}\n{json.dumps(job)}") from None
    return [[execution in rejected for execution in group] for group in groups]


def is_rejected(job):
    return job["state"] == "dead" and job["failures"] < MAX_ATTEMPTS


def _executions(program, model):
    yield Execution(program.body)
    for position in model.positions:
        for interruption in INTERRUPTIONS:
            # An error outside steps runs the steps of a `finally` block, also in Temporal. That would be another program.
            if not (interruption == FAILURE and position in model.guarded):
                yield Execution(program.body, interruption, position)


def _check_outcome(model, job, created, follow_ups):
    expect(f"the state ({job.get('error')})", job["state"], "dead" if model.error else "succeeded")
    expect("the result", job.get("result"), model.result)
    if error := model.error:
        require(f"the job's error is {error!r}", all(text in job["error"] for text in (error.step, error.type, error.label)))
        require("a final error is not retried", job["failures"] < MAX_ATTEMPTS)
    expect("the follow-ups", sorted(each["payload"] for each in created if each["queue"] == follow_ups), sorted(model.follow_ups))
    expect("the children", sorted(each["payload"] for each in created if each.get("type") == "child"), sorted(model.children))
    expect("the number of events", sum(each.get("external", False) for each in created), model.events)


def _check_timeline(model, logs):
    lines = [line["message"] for line in logs if line["level"] == "step"]
    for start in model.timeline:
        expect(f"the log lines that begin with {start!r}", sum(line.startswith(start) for line in lines), 1)


def _check_retry(model, world, execution):
    expect("the state after an operator's retry", world.retry(execution)["state"], "dead")
    repeated = {label for label, calls in model.calls.items() if len(execution.asks[label]) > calls}
    expect("the successful effects that the retry repeated", repeated - model.failed, set())
    expect("whether the retry ran the failed step", model.error.label in repeated, model.error.label not in model.continued)
