"""An operator retries a dead job from a step, with the command line and the state that the worker has recorded."""

from waiting import expect, require

from .execution import STOP, Execution
from .responses import respond
from .syntax import ask, catch, loop, sleep, step, together, try_catch, wait
from .world import World


class Outage(Execution):
    """The labels that start with "ship" fail until `is_over` is set."""

    def __init__(self, *body, stop_at=None):
        super().__init__(body, stop_at and STOP, stop_at, self._respond_to)
        self.is_over = False

    def _respond_to(self, label, call):
        return {"error": "Unavailable"} if label.startswith("ship") and not self.is_over else respond(label, call)

    def repeated(self):
        return {label: len(asks) for label, asks in self.asks.items() if len(asks) > 1}


def effect(name, attempts=1):
    return step(name, ask(name), attempts=attempts)


def fallback(suffix):
    return try_catch([effect(f"decline {suffix}")], catch(effect(f"invoice {suffix}")))


def expect_refusal(t, execution, text, *arguments):
    before = t.cluster.job(execution.id)
    result = t.cluster.command("job", "retry", execution.id, "--from-step", *arguments)
    require(f"the command fails with {text!r} ({result.stderr})", result.returncode == 1 and text in result.stderr)
    expect("the job", t.cluster.job(execution.id), before)


def finish(t, execution, name, finished_later):
    """Returns the effects that have happened more than once when the job has succeeded."""
    execution.is_over = True
    expect_refusal(t, execution, f"have finished: {finished_later}. ", name)
    result = t.cluster.command("job", "retry", execution.id, "--from-step", name, "--force")
    expect(f"the exit code ({result.stderr})", result.returncode, 0)
    t.await_state(execution.id, "succeeded")
    return execution.repeated()


def retry_from_step(t):
    world = World(t)
    order = Outage(effect("charge"), try_catch([effect("ship", attempts=2)], finally_=[effect("unlock")]))
    [job] = world.run(order)
    expect("the record of later calls", job["resumeState"].get("after"), {"step:unlock": 1})
    require(f"the error has advice ({job['error']})", "a new job" in job["error"] and "--from-step" in job["error"])
    order.is_over = True
    expect("the state after a plain retry", world.retry(order)["state"], "dead")
    expect("the repeated effects", finish(t, order, "ship", '"unlock"'), {"ship": 3, "unlock": 2})


def retry_from_step_keeps_earlier_work(t):
    unlock = effect("unlock")
    shipping = try_catch([effect("ship")], finally_=[unlock])
    earlier = fallback("a"), sleep("rest"), step("pay", fallback("b")), loop("rows", 2, fallback("$"), sleep("pause$"))
    late = Outage(*earlier, try_catch([shipping], finally_=[effect("report")]), stop_at="unlock")
    nested = Outage(try_catch([step("order", fallback("a"), shipping)], finally_=[effect("report")]))
    enclosed = Outage(step("order", effect("charge"), shipping))
    both = Outage(try_catch([together([effect("charge")], [effect("ship 1")], [effect("ship 2")])], finally_=[unlock]))
    world = World(t)
    for job in world.run(late, nested, enclosed):
        require(f"the error has advice ({job['error']})", "--from-step" in job["error"])
    repeated = {"ship": 2, "unlock": 2}
    expect("after handled errors", finish(t, late, "ship", '"unlock", "report"'), repeated | {"report": 2})
    expect("with inner steps", finish(t, nested, "order", '"unlock", "report"'), repeated | {"report": 2})
    expect("inside a step that runs again", finish(t, enclosed, "ship", '"unlock"'), repeated)
    if t.language != "python-threads":  # Concurrent steps need an asynchronous handler.
        world.run(both)
        expect("with concurrent steps", finish(t, both, "ship 2", '"unlock"'), {"ship 1": 2, "ship 2": 2, "unlock": 2})


def retry_from_step_is_rejected(t):
    followers = {
        'sleep "rest"': sleep("rest"),
        'wait "children"': wait("children", "rows"),
        'wait "none"': wait("none", "empty"),
        'cursor "rows"': loop("rows", 1),
        'cursor "inner"': step("undo", loop("inner", 1)),
    }
    orders = [Outage(try_catch([effect("ship")], catch(effect("refund"), each, rethrow=True))) for each in followers.values()]
    World(t).run(*orders)
    for order, text in zip(orders, followers, strict=True):
        expect_refusal(t, order, text, "ship", "--force")


SCENARIOS = [retry_from_step, retry_from_step_keeps_earlier_work, retry_from_step_is_rejected]
