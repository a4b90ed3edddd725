"""Interrupts programs at every position in every way, and compares each execution with the model."""

import json
from collections import defaultdict

from waiting import Failure, expect, require

from .generator import MISTAKES, Program, generate
from .model import Model
from .syntax import ask
from .world import FAILURE, INTERRUPTIONS, MAX_ATTEMPTS, STOP, Execution, World

PROGRAMS_PER_RESTART = 6


def generated_programs(t, seeds):
    world, succeeded, executions = World(t), 0, 0
    for first in range(0, len(seeds), PROGRAMS_PER_RESTART):
        for states in compare(t, world, [generate(seed) for seed in seeds[first : first + PROGRAMS_PER_RESTART]]):
            succeeded += set(states) == {"succeeded"}
            executions += len(states)
        world.clear()
    return f"{succeeded} of {len(seeds)} programs succeeded, and the others were rejected; {executions} executions"


def mistakes_lose_no_work(t):
    compare(t, World(t), [Program("--scenario mistakes_lose_no_work", [each, ask("pause end")], True) for each in MISTAKES])


def compare(t, world, programs):
    """Returns the final states of each program's jobs."""
    models = [Model(program.body) for program in programs]
    groups = [
        [Execution(program.body), *(Execution(program.body, how, at) for at in model.positions for how in INTERRUPTIONS)]
        for program, model in zip(programs, models, strict=True)
    ]
    jobs = {job["id"]: job for job in world.run(*(execution for group in groups for execution in group))}
    created = defaultdict(list)
    for job in t.cluster.jobs(t.queue) + t.cluster.jobs(world.follow_ups):
        created[job.get("parent")].append(job)
    for program, model, group in zip(programs, models, groups, strict=True):
        for execution in group:
            job = jobs[execution.id]
            try:
                if not (program.has_mistake and is_rejected(job)):
                    _check_outcome(model, job, created[execution.id], world.follow_ups)
                    _check_effects(model, execution)
            except Failure as failure:
                how = f"after {execution.interruption} at {execution.position!r}" if execution.position else "uninterrupted"
                replay = f"tests/integration/conformance/run.sh {program.title}"
                raise Failure(f"{how}: {failure}\nReplay: {replay}\n{json.dumps(job)}") from None
    return [[jobs[execution.id]["state"] for execution in group] for group in groups]


def is_rejected(job):
    return job["state"] == "dead" and job["attempt"] < MAX_ATTEMPTS


def _check_outcome(model, job, created, follow_ups):
    expect(f"the state ({job.get('error')})", job["state"], "succeeded")
    expect("the result", job["result"], model.result)
    expect("the follow-ups", sorted(each["payload"] for each in created if each["queue"] == follow_ups), sorted(model.follow_ups))
    expect("the children", sorted(each["payload"] for each in created if each.get("type") == "child"), sorted(model.children))
    expect("the number of events", sum(each.get("external", False) for each in created), model.events)


def _check_effects(model, execution):
    expect("the labels that only the handler or only the model reached", set(execution.asks) ^ set(model.positions), set())
    # Each effect of a generated program directly precedes a position that is stored, so a stop repeats none of them.
    protected = model.effects
    if execution.interruption not in (None, STOP):
        progress = model.positions[execution.position]
        protected = progress.recorded if execution.interruption == FAILURE else progress.stored
    for label in model.effects:
        fences = [event["fence"] for event in execution.asks[label]]
        is_redone = label not in protected and len(fences) == 2 and fences[0] == execution.interrupted_fence < fences[1]
        require(f"{label!r} is repeated only if it was not stored (fences {fences})", len(fences) == 1 or is_redone)
