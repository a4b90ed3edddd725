"""The rows of "From response to action" in docs/internals/architecture.md that no other scenario covers."""

from trial import SHORT_LEASE_MS
from waiting import expect, until

TOO_MANY_BYTES = (1 << 20) + 1


def reject_acks(**result):
    """Returns a rule that responds to every ack with this result."""

    def rule(exchange):
        results = [{"token": ack["token"]} | result for ack in exchange.acks]
        return (200, {"jobs": [], "results": results}) if results else None

    return rule


def invalid_outcome_is_dead(t):
    follow_ups = t.new_queue("then", shard=0)
    t.observed_worker()
    for payload in {"resultBytes": TOO_MANY_BYTES}, {"thenBytes": TOO_MANY_BYTES}:
        for then in [], [follow_ups]:
            job = t.await_job(t.enqueue(then=then, **payload), "the attempt ends", lambda job: job.get("finishedAt"))
            expect(f"the state and attempts with {payload}", (job["state"], job["attempt"]), ("dead", 1))
    expect("the follow-up jobs", t.names(follow_ups), [])


def rejection_by_code(t):
    follow_ups = t.new_queue("then", shard=0)
    _, proxy = t.observed_worker()
    for code, pointer, state in [
        ("invalid_request", "/then/0/group", "dead"),
        ("job_not_found", "/then/0/dependsOn", "dead"),
        ("invalid_request", "/then/0/unique", "scheduled"),
        ("unique_conflict", "/then/0/unique", "scheduled"),
        ("forbidden", "/then/0/queue", "scheduled"),
        ("a_future_code", "/then/0", "scheduled"),
    ]:
        proxy.before = reject_acks(status="invalid", code=code, pointer=pointer, detail="")
        job = t.await_job(t.enqueue(then=[follow_ups]), "the attempt fails", lambda job: job.get("error"))
        expect(f"the state after {code} at {pointer}", job["state"], state)


def one_attempt_per_process(t):
    """The interpreter ignores its cancellation while it waits for a response."""
    worker, proxy = t.observed_worker(types=["program"], concurrency=2, lease_ms=SHORT_LEASE_MS)
    options = {"timeoutMs": 1000, "retry": {"backoff": "fixed", "baseMs": 1}}
    job_id = t.enqueue(job_type="program", options=options, body=[{"op": "ask", "label": "stuck"}], followUps=t.queue)
    stuck = worker.await_event("ask")

    def delayed_releases():
        expect("the number of handlers", len(worker.events("ask")), 1)
        return [item for each in proxy.exchanges for item in each.request.get("releases", []) if item.get("delayMs")]

    release = until("the second lease is released", delayed_releases)[0]
    expect("its delay, and whether it had started", (release["delayMs"], release.get("started", False)), (5000, False))
    worker.on_event = lambda event: event["event"] == "ask" and worker.send({"ticket": event["ticket"], "value": "second"})
    worker.send({"ticket": stuck["ticket"], "value": "first"})
    expect("the result", t.await_state(job_id, "succeeded")["result"], ["second"])


SCENARIOS = [invalid_outcome_is_dead, rejection_by_code, one_attempt_per_process]
