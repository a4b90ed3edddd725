"""The fields of an extension that need cluster version 4."""

from proxy import Once
from waiting import expect, require

NEW_FIELDS = ("progressSequence",)


def extends_in(exchanges):
    return [item for exchange in list(exchanges) for item in exchange.request.get("extends", [])]


def new_fields_in(exchange):
    return [name for item in exchange.request.get("extends", []) for name in item if name in NEW_FIELDS]


def older_node(exchange):
    errors = [{"pointer": f"/extends/0/{name}", "detail": "Unknown field."} for name in new_fields_in(exchange)]
    return (400, {"code": "invalid_request", "detail": "Unknown field.", "errors": errors}) if errors else None


def older_cluster(exchange):
    return (409, {"code": "upgrade_required", "detail": "Too old."}) if new_fields_in(exchange) else None


def delayed_progress_is_ignored(t):
    """The first report arrives again just before the ack, as if a frozen node had held it back."""
    _, proxy = t.observed_worker()

    def repeat_first_report(_):
        first = next(item for item in extends_in(proxy.exchanges) if "progress" in item)
        [result] = t.cluster.call("POST", "/v1/leases/extend", {"extends": [first]})["results"]
        expect("the result of the delayed report", result["status"], "ok")

    proxy.before = Once(lambda exchange: exchange.acks, repeat_first_report)
    job_id = t.enqueue(gated=True, progress=1, finalProgress=2)
    t.await_job(job_id, "the progress is visible", lambda job: job.get("progress") == 1)
    t.open_gate()
    expect("the final progress", t.expect_one_attempt(job_id)["progress"], 2)


def progress_reaches_an_older_cluster(t):
    for reject in older_node, older_cluster:
        worker, proxy = t.observed_worker()
        proxy.before = reject
        job_id = t.enqueue(gated=True, progress=1)
        t.await_job(job_id, "the progress is visible", lambda job: job.get("progress") == 1)
        require("the worker has tried the new field", any(map(new_fields_in, proxy.requests)))
        expect("the errors", worker.events("error"), [])
        worker.kill()


SCENARIOS = [progress_reaches_an_older_cluster]
SINCE_VERSION_4 = [delayed_progress_is_ignored]
