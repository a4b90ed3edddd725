"""Ordinary handlers that would succeed with missing or wrong work if a worker only skipped their stored steps."""

from waiting import expect, require

from . import model
from .comparison import is_rejected
from .syntax import ask, event, external, loop, race, step, then, try_catch, wait
from .world import STOP, Execution, World


def changing(label, *responses):
    """Responds to a label with each of the responses in turn, and then keeps repeating the last."""
    remaining = iter(responses)
    return lambda asked: next(remaining, responses[-1]) if asked == label else model.respond(asked)


def expect_rejected(job, name):
    require(f"the job fails permanently ({job['state']} with {job.get('result')})", is_rejected(job))
    require(f"the error names {name} ({job['error']})", name in job["error"])


def follow_ups_in_cursor_loop(t):
    mailing = Execution([loop("users", 100, ask("pause $"), then("mail$"))], STOP, "pause .60")
    expect_rejected(*World(t).run(mailing), "users")
    expect("the iterations", list(mailing.asks), ["pause .0"])


def caught_step_failure(t):
    """The card would be accepted the second time."""

    def payment(*body):
        return Execution(body, respond=changing("card", {"error": "declined"}, {"value": "paid"}))

    card = step("card", ask("card"))
    caught = payment(try_catch([card], [step("wallet", ask("wallet"))]), wait("ship", "rows"))
    uncaught = payment(card, wait("ship", "rows"))
    kept, retried = World(t).run(caught, uncaught)
    expect("the calls of the card and the wallet", [len(caught.asks[label]) for label in ("card", "wallet")], [1, 1])
    expect("the branch", kept["result"][0], ["caught", [["wallet"]]])
    expect("the attempts and the payment without a catch", (retried["attempt"], retried["result"][0]), (2, ["paid"]))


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
    expect("the outcomes", (ignored[:2], rejected), (["dead", "expired"], model.OUTCOMES["reject"]))


SCENARIOS = [
    follow_ups_in_cursor_loop,
    caught_step_failure,
    children_from_changing_rows,
    racing_waits,
    event_of_another_job,
    timeout_or_rejection,
]
