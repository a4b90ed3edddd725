"""What clients do if a node is silent, unready or slow."""

import time

from producer_scenarios import NO_LEADER, outcomes
from proxy import HOLD, STALL, Delay, Once
from waiting import expect, require, until

PROBE_INTERVAL_SECONDS = 1.5


def expect_move(sick, healthy):
    """Opens the healthy proxy once the sick one withholds a response, and checks that the request moves there."""
    original = until("a response is withheld", lambda: sick.after.exchange)
    healthy.open()
    repeated = until("the request is repeated", lambda: [each for each in healthy.requests if each.path == original.path])[0]
    expect("the key of the repeated request", repeated.key, original.key)
    require("a probe caused the move, not a timeout", any(probe.requested_at < repeated.requested_at for probe in healthy.probes))


def producer_leaves_sick_node(t):
    for name, response, readiness in ("silent", STALL, HOLD), ("unready", HOLD, NO_LEADER):
        sick, healthy = t.proxy().open(), t.proxy(node=0)
        sick.after, sick.readiness = Once(lambda exchange: True, response), readiness
        producer = t.producer(servers=[sick.url, healthy.url])
        producer.submit([t.call(name)])
        expect_move(sick, healthy)
        results = [producer.await_event("result"), *producer.enqueue([t.call(f"{name}2")])]
        expect("the outcomes", outcomes(results), ["enqueued"] * 2)
        expect("the requests to the sick node", len(sick.requests), 1)
    expect("the jobs", t.names(t.queue), ["silent", "silent2", "unready", "unready2"])


def worker_leaves_silent_node(t):
    """The node falls silent during a long poll that it has granted a job to, while a handler exhausts the thread pool."""
    sick, healthy = t.proxy().open(), t.proxy(node=0)
    starving = t.enqueue(gated=True, starve=True)
    worker = t.worker(servers=[sick.url, healthy.url], concurrency=2)
    worker.await_event("starved", id=starving)
    until("the waiting worker probes its node", lambda: sick.probes)
    sick.after, sick.readiness = Once(lambda exchange: exchange.granted, STALL), HOLD
    granted = t.enqueue(options={"maxAttempts": 1})
    expect_move(sick, healthy)
    t.open_gate()
    t.expect_one_attempt(starving)
    t.expect_one_attempt(granted)


def no_node_is_ready(t):
    """Each response is withheld until the client has found all nodes unready several times."""
    proxies = [t.proxy().open(), t.proxy(node=0).open()]
    for proxy in proxies:
        proxy.readiness = NO_LEADER
        proxy.after = lambda exchange: Delay(lambda: all(len(each.probes) >= 3 for each in proxies))
    started_at = time.monotonic()
    producer = t.producer(servers=[proxy.url for proxy in proxies])
    results = producer.enqueue([t.call(f"job{i}", idempotencyKey=f"key{i}") for i in range(20)])
    expect("the outcomes", outcomes(results), ["enqueued"] * 20)
    expect("the number of requests", sum(len(proxy.requests) for proxy in proxies), 20)

    # A slow machine only lowers this rate.
    probes = max(len(proxy.probes) for proxy in proxies)
    require(f"the calls share probes ({probes})", probes <= 2 * (time.monotonic() - started_at) / PROBE_INTERVAL_SECONDS)


def slow_extensions(t):
    """Every extension takes longer than its initial timeout of five seconds."""

    def delay_extension(exchange):
        return Delay(lambda: time.time() > exchange.requested_at + 5.5) if exchange.path.endswith("/extend") else None

    _, proxy = t.observed_worker(lease_ms=15_000)
    proxy.after = delay_extension
    t.enqueue(gated=True, progress=1)
    until("the worker waits for an extension", lambda: any(exchange.outlasted_delay for exchange in proxy.exchanges))


SCENARIOS = [slow_extensions, producer_leaves_sick_node, worker_leaves_silent_node, no_node_is_ready]
