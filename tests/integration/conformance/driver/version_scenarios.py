"""A worker needs cluster version 4. The proxy imitates older clusters, which reject only the fields that they lack."""

from collections.abc import Callable
from typing import Any

from ordered_scenarios import ordered
from proxy import Exchange
from trial import HOUR_MS, Trial
from waiting import expect, until

Json = dict[str, Any]
Response = tuple[int, Json]

REASON = "This worker needs cluster version 4, and leases no jobs until the cluster has it."


def reject_unknown(exchange: Exchange, *fields: str) -> Response | None:
    errors = [{"pointer": f"/{name}", "detail": "Unknown field."} for name in fields if name in exchange.request]
    return (400, {"code": "invalid_request", "detail": "Unknown field.", "errors": errors}) if errors else None


def release_1_0(exchange: Exchange) -> Response | None:
    return reject_unknown(exchange, "orderedBatchTypes", "orderedBatchSize")


def release_1_1(exchange: Exchange) -> Response | None:
    return reject_unknown(exchange, "orderedBatchSize")


def version_3(exchange: Exchange) -> Response | None:
    return (409, {"code": "upgrade_required", "detail": "Too old."}) if "orderedBatchSize" in exchange.request else None


def worker_waits_for_version_4(t: Trial, options: Json | None = None) -> None:
    """The cluster is updated under a running worker."""
    job_id = t.enqueue()
    proxy = t.proxy().open()
    proxy.before = release_1_0
    worker = t.worker(servers=[proxy.url], token=t.new_token(["work"]), options=options)

    def meet_next_cluster(cluster: Callable[[Exchange], Response | None]) -> None:
        with proxy.lock:
            proxy.before, seen = cluster, len(proxy.requests)
        until("the worker tries again", lambda: len(proxy.requests) > seen)

    until("the worker says why it leases nothing", lambda: REASON in worker.log_path.read_text())
    meet_next_cluster(release_1_1)
    meet_next_cluster(version_3)
    expect("the history of the job", t.outcomes(t.cluster.job(job_id)), [])
    meet_next_cluster(lambda _: None)
    t.expect_one_attempt(job_id)
    worker.stop()


def ordered_worker_waits_for_version_4(t: Trial) -> None:
    worker_waits_for_version_4(t, ordered(1))


def pulling_worker_waits_for_version_4(t: Trial) -> None:
    worker_waits_for_version_4(t, {"pullAheadMs": HOUR_MS})


def version_check_ends_and_does_not_delay_pulling_ahead(t: Trial) -> None:
    _, proxy = t.observed_worker(options={"pullAheadMs": HOUR_MS})
    poll = until("the worker waits for jobs", proxy.long_poll).request
    expect("the ordered batch size and the window", (poll.get("orderedBatchSize"), poll.get("pullAheadMs")), (None, HOUR_MS))


SCENARIOS = [
    worker_waits_for_version_4,
    ordered_worker_waits_for_version_4,
    pulling_worker_waits_for_version_4,
    version_check_ends_and_does_not_delay_pulling_ahead,
]
