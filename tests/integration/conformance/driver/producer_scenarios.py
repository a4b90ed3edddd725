"""What a producer is promised."""

import itertools
import json

from proxy import DROP, Once
from waiting import expect, until

SHORT_RETRY_MS = 500
NO_LEADER = 503, {"status": 503, "code": "no_leader", "title": "No leader", "detail": "The shard has no leader."}


def outcomes(results):
    return [result["outcome"] for result in results]


def enqueue_response_lost(t):
    dropped = set()

    def drop_first_response(exchange):
        body = json.dumps(exchange.request)
        if body in dropped:
            return None
        dropped.add(body)
        return DROP

    proxy = t.proxy().open()
    proxy.after = drop_first_response
    producer = t.producer(servers=[proxy.url])
    results = producer.enqueue([t.call("alone")]) + producer.enqueue([t.call(f"concurrent{i}") for i in range(10)])
    expect("the outcomes", outcomes(results), ["enqueued"] * 11)
    expect("the jobs", t.names(t.queue), sorted(result["name"] for result in results))
    stored = {job["id"]: job["payload"]["name"] for job in t.cluster.jobs(t.queue)}
    expect("the ids that the callers received", {result["id"]: result["name"] for result in results}, stored)


def outcome_unknown(t):
    proxy = t.proxy().open()
    producer = t.producer(servers=[proxy.url], retry_ms=SHORT_RETRY_MS)

    proxy.after = lambda exchange: DROP
    expect("the outcome if every response is lost", outcomes(producer.enqueue([t.call("a", idempotencyKey="a")])), ["unknown"])

    proxy.after = lambda exchange: None
    expect("the outcome of a repeat with that key", outcomes(producer.enqueue([t.call("a", idempotencyKey="a")])), ["enqueued"])

    # A definite failure of a retry says nothing about the first attempt.
    lost = proxy.after = Once(lambda exchange: True, DROP)
    proxy.before = lambda exchange: NO_LEADER if lost.exchange else None
    expect("the outcome if the retries are rejected", outcomes(producer.enqueue([t.call("b")])), ["unknown"])

    def close_and_drop(exchange):
        proxy.close()
        return DROP

    proxy.before, proxy.after = lambda exchange: None, close_and_drop
    expect("the outcome if the retries cannot connect", outcomes(producer.enqueue([t.call("c")])), ["unknown"])
    expect("the jobs", t.names(t.queue), ["a", "b", "c"])


def outcome_failed(t):
    proxy = t.proxy()
    producer = t.producer(servers=[proxy.url], retry_ms=SHORT_RETRY_MS)
    expect("the outcome without a connection", outcomes(producer.enqueue([t.call("a")])), ["failed"])

    proxy.before = lambda exchange: NO_LEADER
    proxy.open()
    [result] = producer.enqueue([t.call("b")])
    expect("the result without a leader", (result["outcome"], result["code"]), ("failed", "no_leader"))

    proxy.before = lambda exchange: None
    [result] = producer.enqueue([t.call("c", queue="another-team")])
    expect("the result for a forbidden queue", (result["outcome"], result["code"]), ("failed", "forbidden"))
    expect("the jobs", t.names(t.queue), [])


def bad_job_in_batch(t):
    proxy = t.proxy().open()
    producer = t.producer(servers=[proxy.url])
    expect("the outcome of the key's holder", outcomes(producer.enqueue([t.call("holder", uniqueKey="taken")])), ["enqueued"])
    good = ["holder"]
    numbers = itertools.count()

    def fails_alone(bad_options, code):
        calls = [t.call(f"job{next(numbers)}", **(bad_options if i == 10 else {})) for i in range(20)]
        results = producer.enqueue(calls)
        expect("the outcomes", outcomes(results), ["enqueued"] * 10 + ["failed"] + ["enqueued"] * 9)
        expect("the error code", results[10]["code"], code)
        good.extend(result["name"] for result in results if result["outcome"] == "enqueued")
        was_shared = any(e.response.get("code") == code and len(e.request.get("jobs", [])) > 1 for e in proxy.exchanges)
        return was_shared == t.batches_enqueues

    # Which calls share a request depends on timing, so the calls are repeated until the bad one was part of a batch.
    until("an invalid job is batched", lambda: fails_alone({"priority": 99}, "invalid_request"))
    until("a conflicting job is batched", lambda: fails_alone({"uniqueKey": "taken"}, "unique_conflict"))
    expect("the jobs", t.names(t.queue), sorted(good))


def shared_requests_fit_a_default_nginx(t):
    def limit_size(exchange):
        size = len(json.dumps(exchange.request, separators=(",", ":"), ensure_ascii=False).encode())
        return (413, {}) if size > 1 << 20 else None

    proxy = t.proxy().open()
    proxy.before = limit_size
    calls = [t.call(f"large{i}", {"text": "x" * 100_000 + "€" * 30_000}) for i in range(16)]
    expect("the outcomes", outcomes(t.producer(servers=[proxy.url]).enqueue(calls)), ["enqueued"] * 16)
    expect("the oversized requests", sum(bool(limit_size(exchange)) for exchange in proxy.exchanges), 0)


SCENARIOS = [outcome_unknown, outcome_failed, enqueue_response_lost, bad_job_in_batch, shared_requests_fit_a_default_nginx]
