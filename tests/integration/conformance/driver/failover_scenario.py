"""Kills the leader once, while the producers and workers of all languages are busy."""

import threading

from waiting import expect, until

WAVE = 20
JOBS_PER_PHASE = 200


class LeaderKiller:
    """Kills the leader when every trial has arrived."""

    def __init__(self, cluster, trials):
        self.killed = threading.Event()
        self._cluster = cluster
        self._remaining = trials
        self._detours = []
        self._lock = threading.Lock()

    def arrive(self, detours):
        """`detours` are the closed proxies to the other nodes, which are opened just before the kill."""
        with self._lock:
            self._detours += detours
            self._remaining -= 1
            if self._remaining == 0:
                threading.Thread(target=self._kill, daemon=True).start()

    def _kill(self):
        self._cluster.make_first_node_leader()
        for proxy in self._detours:
            proxy.open()
        self._cluster.kill_first_node()
        self.killed.set()


def leader_killed(t, killer):
    # The other nodes refuse connections until the kill, so that every client is connected to the node that dies.
    detours = [t.proxy(node=1), t.proxy(node=2)]
    servers = [t.cluster.urls[0], *(proxy.url for proxy in detours)]
    names = []

    def add_load():
        """Keeps calls in flight without letting a backlog grow. Returns the number of jobs so far."""
        while len(names) - len(worker.events("started")) < 5 * WAVE:
            wave = [f"job{len(names) + i}" for i in range(WAVE)]
            names.extend(wave)
            producer.submit([t.call(name, {"then": follow_ups}) for name in wave])
        expect("the failed calls", [result for result in producer.events("result") if result["outcome"] != "enqueued"], [])
        return len(names)

    try:
        follow_ups = [t.new_queue("near", shard=0), t.new_queue("far", shard=1)]
        t.cluster.call("PATCH", f"/v1/queues/{t.queue}", {"defaults": {"retry": {"baseMs": 100}}})
        producer = t.producer(servers=servers)
        worker = t.worker(servers=servers, concurrency=10, lease_ms=20_000)
        until("jobs are being processed", lambda: add_load() >= JOBS_PER_PHASE)
    finally:
        killer.arrive(detours)
    until("the leader is killed", lambda: add_load() and killer.killed.is_set())
    before = len(names)
    until("jobs are being processed again", lambda: add_load() >= before + JOBS_PER_PHASE)

    results = producer.await_events(len(names), "result")
    expect("the failed calls", [result for result in results if result["outcome"] != "enqueued"], [])
    until("all jobs succeed", lambda: t.count(t.queue, "succeeded") >= len(names))
    worker.stop()
    expect("the jobs", t.names(t.queue), sorted(names))
    for queue in follow_ups:
        until("the follow-ups arrive", lambda queue=queue: t.count(queue, "ready") >= len(names))
        expect(f"the follow-ups in {queue}", t.names(queue), sorted(names))
