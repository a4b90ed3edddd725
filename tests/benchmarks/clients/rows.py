"""The rows of the table and their targets. README.md describes them."""

from dataclasses import dataclass, replace

OURS, EARLIER, ALWAYS, EVERYSEC = "RaftQueue", "Earlier", "Peer, `always`", "Peer, `everysec`"
TYPESCRIPT, THREADS, ASYNCIO, DOTNET = "TypeScript", "Python threads", "Python asyncio", ".NET"
RABBITMQ = "RabbitMQ"
SETUPS = PLAIN, TLS, SECURE = "plain", "tls", "secure"
BOTH = (ALWAYS, EVERYSEC)
DURABLE = (ALWAYS, RABBITMQ)


@dataclass(frozen=True)
class Load:
    client: str
    workload: str
    concurrency: int = 0
    workers: int = 0
    handler_ms: int = 0
    payload_bytes: int = 0
    jobs_per_second: int = 0
    has_timeout: bool = False
    groups: int = 0
    limit: int = 0
    batch: int = 0  # The size of an ordered batch. The peer and an earlier commit handle one job at a time instead.
    connections: int = 0  # Calls for batches share this many database connections. An earlier commit then has batches too.
    is_cloud: bool = False

    @property
    def is_latency(self):
        return self.workload in ("latency", "paced")

    @property
    def title(self):
        parts = [
            self.client,
            self.workers and f"{self.workers} workers",
            self.workload == "drain" and f"concurrency {self.concurrency}",
            self.workload == "enqueue" and "awaited enqueues",
            self.workload == "enqueue" and self.concurrency and f"{self.concurrency} callers",
            self.is_latency and "enqueue to start",
            self.has_timeout and "jobs with a timeout",
            self.groups and ("ordered by one group" if self.groups == 1 else f"{self.groups:,} groups"),
            self.limit and ("ordered by a limit of 1" if self.limit == 1 else f"limit of {self.limit}"),
            self.batch and f"batches of {self.batch}",
            self.connections and f"{self.connections} connections",
            self.handler_ms and f"handlers of {self.handler_ms} ms",
            self.jobs_per_second and f"{self.jobs_per_second} jobs/s",
            self.payload_bytes and f"{self.payload_bytes // 1000} KB",
            self.is_cloud and "cloud",
        ]
        return ", ".join(filter(None, parts))

    @property
    def arguments(self):
        """The optional fields of the command for the contender's program."""
        names = "concurrency", "workers", "handler_ms", "payload_bytes", "jobs_per_second", "limit", "batch", "connections"
        return {name: value for name in names if (value := getattr(self, name))}

    def for_peer(self):
        """Plain jobs replace timeouts and groups, and a limit of 1 replaces a single group."""
        return replace(self, has_timeout=False, batch=0, groups=0, limit=1 if self.groups == 1 else self.limit)


@dataclass(frozen=True)
class Row:
    """A target bounds RaftQueue's figure divided by another column's: from below for a rate, and from above for a latency."""

    load: Load
    peers: tuple[str, ...] = (ALWAYS,)
    peer_target: float | None = None
    in_every_round: bool = False  # Applies peer_target to each round instead of the medians.
    baseline_target: float | None = None
    baseline_commit: str | None = None  # The only commit to which baseline_target applies.
    is_checked: bool = True

    def targets(self, earlier_commit, setup):
        """Returns the targets by column. The peers have no TLS, so their targets apply only to the plain setup."""
        targets = {ALWAYS: self.peer_target} if self.peer_target and setup == PLAIN else {}
        if earlier_commit and self.is_checked:
            targets[EARLIER] = 1 / 0.9 if self.load.is_latency else 0.9
            if self.baseline_target and earlier_commit.startswith(self.baseline_commit):
                targets[EARLIER] = self.baseline_target
        return targets


SHARED_DATABASE = Load(TYPESCRIPT, "drain", 100, batch=100, connections=4, handler_ms=5)

ROWS = [
    Row(Load(TYPESCRIPT, "drain", 10), BOTH, peer_target=1.5, in_every_round=True),
    Row(Load(TYPESCRIPT, "drain", 1), BOTH, peer_target=3, in_every_round=True),
    Row(Load(TYPESCRIPT, "drain", 10, has_timeout=True), BOTH, peer_target=2.5),
    Row(Load(TYPESCRIPT, "drain", 1, has_timeout=True), BOTH, peer_target=8),
    Row(Load(TYPESCRIPT, "drain", 10, groups=1000), peer_target=2),
    Row(Load(TYPESCRIPT, "drain", 10, limit=10, is_cloud=True), peer_target=1.3),
    Row(Load(TYPESCRIPT, "drain", 10, limit=1)),
    Row(Load(TYPESCRIPT, "drain", 10, groups=1)),
    *(Row(Load(TYPESCRIPT, "drain", size, groups=1, batch=size), peer_target=1.5) for size in (10, 100)),
    Row(replace(SHARED_DATABASE, groups=200), peers=(), baseline_target=4, baseline_commit="e3e8219e"),
    Row(replace(SHARED_DATABASE, groups=1), peers=()),
    Row(Load(TYPESCRIPT, "enqueue"), BOTH),
    Row(Load(TYPESCRIPT, "latency", 10), BOTH),
    Row(Load(TYPESCRIPT, "latency", 10, is_cloud=True)),
    Row(Load(THREADS, "drain", 10), BOTH, peer_target=6, in_every_round=True),
    Row(Load(THREADS, "drain", 1), BOTH, peer_target=5, in_every_round=True),
    Row(Load(THREADS, "drain", 10, has_timeout=True), BOTH),
    Row(Load(THREADS, "drain", 1, has_timeout=True), BOTH),
    Row(Load(THREADS, "drain", 10, groups=1000), is_checked=False),
    Row(Load(THREADS, "enqueue"), BOTH),
    Row(Load(THREADS, "latency", 10), BOTH),
    Row(Load(ASYNCIO, "drain", 10), peers=()),
    Row(Load(ASYNCIO, "enqueue"), peers=()),
    Row(Load(DOTNET, "drain", 10), peers=()),
    Row(Load(DOTNET, "enqueue"), peers=()),
    Row(Load(DOTNET, "drain", 10, has_timeout=True), peers=(), is_checked=False),
    Row(Load(DOTNET, "drain", 1, has_timeout=True), peers=(), is_checked=False),
    Row(Load(DOTNET, "drain", 10, groups=1000), peers=(), is_checked=False),
    *(Row(Load(TYPESCRIPT, "drain", 1, workers=4, groups=4, handler_ms=ms), peers=(), is_checked=False) for ms in (0, 5)),
    Row(Load(TYPESCRIPT, "drain", 10, handler_ms=20), is_checked=False),
    Row(Load(THREADS, "drain", 10, handler_ms=20), is_checked=False),
    Row(Load(DOTNET, "drain", 10, handler_ms=20), peers=(), is_checked=False),
    *(Row(Load(TYPESCRIPT, "enqueue", payload_bytes=size), DURABLE, is_checked=False) for size in (2_000, 20_000, 200_000)),
    *(Row(Load(TYPESCRIPT, "enqueue", 16, payload_bytes=size), DURABLE, is_checked=False) for size in (2_000, 20_000, 200_000)),
    Row(Load(TYPESCRIPT, "paced", 10, payload_bytes=20_000, jobs_per_second=300), DURABLE, is_checked=False),
]
