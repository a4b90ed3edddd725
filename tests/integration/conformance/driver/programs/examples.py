"""Ordinary handlers that would succeed with missing or wrong work if a worker only skipped their stored steps."""

import time

from trial import HOUR_MS
from waiting import Failure, expect, require

from .comparison import is_rejected
from .execution import STOP, Execution
from .model import Model
from .responses import OUTCOMES, respond
from .syntax import ask, catch, event, external, loop, race, report, sleep, step, then, together, try_catch, wait
from .world import World


def changing(label, *responses):
    """Responds to a label with each of the responses in turn, and then keeps repeating the last."""
    remaining = iter(responses)
    return lambda asked, call: next(remaining, responses[-1]) if asked == label else respond(asked, call)


def expect_rejected(job, name):
    require(f"the job fails permanently ({job['state']} with {job.get('result')})", is_rejected(job))
    require(f"the error names {name} ({job['error']})", name in job["error"])


def follow_ups_in_cursor_loop(t):
    mailing = Execution([loop("users", 100, ask("pause $"), then("mail$"))], STOP, "pause .60")
    expect_rejected(*World(t).run(mailing), "users")
    expect("the iterations", list(mailing.asks), ["pause .0"])


def compensation(t):
    """Shipping would succeed the second time."""

    def order(error, *catches):
        body = [step("charge", ask("charge")), try_catch([step("ship", ask("ship"))], *catches)]
        return Execution(body, respond=changing("ship", {"error": error}, {"value": "shipped"}))

    def summary(job, execution):
        return job["state"], {label: len(asks) for label, asks in execution.asks.items()}

    world, refund = World(t), catch(step("refund", ask("refund")), rethrow=True)
    transient, refunded, uncaught = order("Unavailable", refund), order("Declined", refund), order("Declined")
    shipped = "succeeded", {"charge": 1, "ship": 2}
    first, *dead = world.run(transient, refunded, uncaught)
    expect("the order after a transient error", summary(first, transient), shipped)
    expect("the states after a final error", [job["state"] for job in dead], ["dead", "dead"])
    expect("a retry after the refund", summary(world.retry(refunded), refunded), ("dead", {"charge": 1, "ship": 1, "refund": 1}))
    expect("a retry without a refund", summary(world.retry(uncaught), uncaught), shipped)


def sleep_is_not_pulled_ahead(t):
    t.worker(types=["program", "task"], options={"pullAheadMs": 3 * HOUR_MS})
    sleeping = t.enqueue(job_type="program", body=[sleep("hour") | {"durationMs": HOUR_MS}])
    before = t.await_state(sleeping, "scheduled")
    t.expect_one_attempt(t.enqueue(options={"delayMs": 2 * HOUR_MS}))
    expect("the sleeping job", t.cluster.job(sleeping), before)


def timer_beats_step(t):
    """The timer is outside steps, so a replay repeats it. The worker stops while the stored result waits for the timer."""

    def respond_late(label, call):
        if label == "timer":
            time.sleep(1)
            execution.position = label
        return respond(label, call)

    body = [race([step("work", ask("slow 1"))], [ask("timer")]), step("late", ask("decided 1")), sleep("rest")]
    execution = Execution(body, STOP, respond=respond_late)
    [job] = World(t).run(execution)
    expect("the winner and the runs", (job["result"][0], len(execution.asks["timer"])), (["timer"], 3))


def _race_after_pause(number):
    """A replay finds both steps finished after its pause, and would take the first one listed."""
    slow, fast = f"slow {number}", f"work {number}"
    return race([step(slow, ask(slow))], [step(fast, ask(fast))], meanwhile=[ask("pause")])


def _respond_after_pause(label, call):
    if label == "pause":
        time.sleep(0.2)
    return respond(label, call)


def race_keeps_its_winner(t):
    """The loser ends after `decided`, which is requested just before or during the call that acts on the winner."""
    decided = ask("decided 1")
    reactions = {
        "a step": step("order", decided),
        "a sleep": together([decided], [sleep("delivery")]),
        "a wait": together([decided], [wait("parts", "rows", lazy=True)]),
        "a loop": loop("items", 2, step("item$", decided)),
    }
    runs = {
        name: Execution([_race_after_pause(1), reaction, sleep("rest")], respond=_respond_after_pause)
        for name, reaction in reactions.items()
    }
    winners = [job.get("result", [job.get("error")])[0] for job in World(t).run(*runs.values())]
    expect("the winner of the last run", dict(zip(runs, winners, strict=True)), {name: [["work 1"]] for name in runs})


class _LoserOutlastsStop(Execution):
    """The loser of a race gets its response in the interrupted run too."""

    def _is_interrupted(self, request):
        return False


def race_keeps_its_winner_across_a_stop(t):
    """The stopping worker refuses the step that acts on the winner, and then stores the loser."""
    reaction = together([ask("decided 1")], [step("order", ask("order"))])
    body = [_race_after_pause(1), ask("stop"), reaction, sleep("rest")]
    [job] = World(t).run(_LoserOutlastsStop(body, STOP, "stop", respond=_respond_after_pause))
    expect("the winner of the last run", job["result"][0], [["work 1"]])


def finished_iterations_hold_no_step(t):
    """A replay that waited for their calls would give up, and then no longer keep the winner of the later race."""
    items = loop("items", 3, ask("next$"), step("item$", ask("item$")), step("log$", ask("log$")))
    beside = together([step("export", ask("slow 2"))], [items, ask("decided 2")])
    execution = Execution(
        [beside, _race_after_pause(1), step("order", ask("decided 1")), sleep("rest")], respond=_respond_after_pause
    )
    [job] = World(t).run(execution)
    expect("the winner of the last run", job["result"][1], [["work 1"]])


def race_of_plain_calls_needs_a_step(t):
    """Shows that the comparison can fail. A replay finds both calls finished after its pause, and takes the first one listed."""
    contest = race([ask("slow 1")], [ask("work")], meanwhile=[ask("pause")]), ask("decided 1")
    inside = Execution([report("winner", step("contest", *contest)), sleep("rest")], respond=_respond_after_pause)
    outside = Execution([report("winner", *contest), sleep("rest")], respond=_respond_after_pause)
    expect("the states", [job["state"] for job in World(t).run(inside, outside)], ["succeeded", "succeeded"])
    inside.check_effects(Model(inside.body))
    try:
        outside.check_effects(Model(outside.body))
    except Failure as failure:
        require(f"the comparison reports the winner ({failure})", "the same winner" in str(failure))
    else:
        raise Failure("The comparison accepted the race outside a step.")


def many_concurrent_steps(t):
    """The guide promises that this many fit into the state, although their order is stored too."""
    branches = ([ask(f"pause {i}"), step(f"{i:040}", ask(f"work {i}"))] for i in range(300))
    execution = Execution([together(*branches), sleep("rest")])
    [job] = World(t).run(execution)
    expect(f"the state ({job.get('error')})", job["state"], "succeeded")
    expect("the calls of each step", {len(execution.asks[f"work {i}"]) for i in range(300)}, {1})


def children_from_changing_rows(t):
    def invoices(first, second, *, lazy):
        body = [wait("invoices", "query", lazy=lazy), wait("later", "rows")]
        return Execution(body, respond=changing("query", {"value": first}, {"value": second}))

    changes = [(["Bob"], ["Ada", "Bob"]), (["Ada", "Bob"], ["Bob", "Ada"]), (["Ada"], []), ([], ["Ada"])]
    world = World(t)
    for job in world.run(*(invoices(*change, lazy=False) for change in changes)):
        expect_rejected(job, "invoices")
    executions = [invoices(*change, lazy=True) for change in changes]
    expect("the outcomes", [job["result"][0] for job in world.run(*executions)], [first for first, _ in changes])
    expect("the calls of the functions", {len(each.asks["query"]) for each in executions}, {1})
    expect_rejected(*world.run(invoices(["Ada"] * 1001, [], lazy=True)), "invoices")


def racing_waits(t):
    body = [external("approve paid"), external("approve withdrawn"), race([event("approve paid")], [event("approve withdrawn")])]
    expect_rejected(*World(t).run(Execution(body)), "approve")


def event_of_another_job(t):
    def refund(**options):
        return Execution([external("refund", **options), event("refund")])

    def await_approval(execution):
        world.start(execution)
        return t.await_state(execution.id, "blocked")["dependencies"][0]["id"]

    world = World(t)
    approval = await_approval(small := refund(key="order"))
    t.cluster.call("DELETE", f"/v1/jobs/{small.id}")
    expect_rejected(*world.run(refund(key="order")), approval)

    expect("the event of a job that asks to share", await_approval(sharing := refund(key="order", shared=True)), approval)
    t.cluster.call("POST", f"/v1/jobs/{approval}/complete", {"result": "yes"})
    t.await_state(sharing.id, "succeeded")

    # One completion that is delivered twice would grant both approvals.
    twice = [external("approve 1", key="same"), event("approve 1"), external("approve 2", key="same"), event("approve 2")]
    expect_rejected(*world.run(Execution(twice)), "approve 2")


def timeout_or_rejection(t):
    """The outcomes stay the same after an operator has reopened the events."""
    names = "ignored", "reject", "last"
    execution = Execution([external("ignored", timeoutMs=100), external("reject"), external("last"), *map(event, names)])
    World(t).start(execution)
    job = t.await_job(execution.id, "the job reaches its last wait", lambda job: len(job.get("dependencies", [])) == 3)
    *failed, last = (dependency["id"] for dependency in job["dependencies"])
    for event_id in failed:
        t.cluster.call("POST", f"/v1/jobs/{event_id}/retry", {})
    t.cluster.call("POST", f"/v1/jobs/{last}/complete", {})
    *_, ignored, rejected, _ = t.await_state(execution.id, "succeeded")["result"]
    expect("the outcomes", (ignored[:2], rejected), (["dead", "expired"], OUTCOMES["reject"]))


SCENARIOS = [
    follow_ups_in_cursor_loop,
    compensation,
    sleep_is_not_pulled_ahead,
    timer_beats_step,
    race_keeps_its_winner,
    race_keeps_its_winner_across_a_stop,
    finished_iterations_hold_no_step,
    race_of_plain_calls_needs_a_step,
    many_concurrent_steps,
    children_from_changing_rows,
    racing_waits,
    event_of_another_job,
    timeout_or_rejection,
]
WITH_CONCURRENT_STEPS = [
    timer_beats_step,
    race_of_plain_calls_needs_a_step,
    race_keeps_its_winner,
    race_keeps_its_winner_across_a_stop,
    finished_iterations_hold_no_step,
    many_concurrent_steps,
]
