"""The workload and the checks of run.sh. Usage: jobs.py COMMAND URL"""

import json
import sys
import time
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

QUEUES = [f"q{number}" for number in range(8)]
PERMITS = 3
STATES = ("scheduled", "ready", "blocked", "leased")
command, url = sys.argv[1:]
opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def call(method, path, body=None):
    data = None if body is None else json.dumps(body).encode()
    request = urllib.request.Request(f"{url}/v1/{path}", data, {"Content-Type": "application/json"}, method=method)
    with opener.open(request, timeout=60) as response:
        return json.load(response)


def lease(queue, count, wait_ms=0):
    body = {"queues": [queue], "maxJobs": count, "leaseMs": 600_000, "waitMs": wait_ms}
    return call("POST", "leases", body)["jobs"]


def ack(jobs, **fields):
    if jobs:
        call("POST", "leases/ack", {"acks": [{"token": job["lease"]["token"], **fields} for job in jobs]})


def all_jobs(query):
    cursor = ""
    while cursor is not None:
        page = call("GET", f"jobs?limit=1000&{query}{cursor}")
        yield from page["jobs"]
        cursor = f"&cursor={page['next']}" if "next" in page else None


def produce(number):
    """Creates dependencies, follow-up jobs and permits that cross shards, until the file `stop` exists."""
    queue, other = QUEUES[number], QUEUES[(number + 3) % len(QUEUES)]
    job = {"payload": number, "retry": {"baseMs": 1}}
    while not Path("stop").exists():
        try:
            first = call("POST", f"queues/{queue}/jobs", {**job, "limits": ["shared"]})
            call("POST", f"queues/{other}/jobs", {**job, "dependsOn": [first["id"]]})
            ack(lease(queue, 1), result=1, then=[{**job, "queue": other}])
            sys.stdout.write(f"{first['id']}\n")
            sys.stdout.flush()
        except OSError as error:
            print(error, file=sys.stderr)  # expected once the majority is gone
            time.sleep(0.1)


def load():
    call("PUT", "limits/shared", {"concurrency": PERMITS, "scope": "cluster"})
    with ThreadPoolExecutor(len(QUEUES)) as threads:
        list(threads.map(produce, range(len(QUEUES))))


def ids():
    """Prints the ids of all jobs that this node has, even without a leader."""
    for job in all_jobs("consistency=stale"):
        print(job["id"])


def shards():
    """Prints the number of shards and requires each to have a leader and three voters."""
    found = call("GET", "cluster")["shards"]
    for shard in found:
        assert shard["leader"] and [member["role"] for member in shard["members"]] == ["voter"] * 3, shard
    print(len(found))


def finish():
    """Runs jobs until none is unfinished, which requires that none stays blocked or without a permit."""
    end = time.monotonic() + 120
    while unfinished := list(all_jobs("&".join(f"state={state}" for state in STATES))):
        assert time.monotonic() < end, unfinished[:5]
        for queue in {job["queue"] for job in unfinished}:
            ack(lease(queue, 1000))


def permits():
    """Requires that exactly as many jobs start as the limit allows."""
    call("POST", "queues/q0/jobs", {"jobs": [{"limits": ["shared"]}] * (PERMITS + 1)})
    jobs, end = [], time.monotonic() + 120
    while len(jobs) < PERMITS and time.monotonic() < end:
        jobs += lease("q0", PERMITS + 1, wait_ms=1000)
    jobs += lease("q0", 1)
    assert len(jobs) == PERMITS, jobs


def follow_ups():
    """Requires that a follow-up job from every queue arrives in every other."""
    for queue in QUEUES:
        call("POST", f"queues/new-{queue}/jobs", {})
        ack(lease(f"new-{queue}", 1), then=[{"queue": f"then-{other}", "type": "new"} for other in QUEUES])
    end = time.monotonic() + 120
    while (count := len(list(all_jobs("type=new")))) != len(QUEUES) ** 2:
        assert time.monotonic() < end, count
        time.sleep(0.1)


def personal_data():
    """Stores a marker in payloads, keys and results in every shard. A dependent job is the only one to remain unfinished."""
    job = {"payload": "ERASE-ME-payload" * 20, "tags": ["user:42"]}
    unique = {"key": "ERASE-ME-key", "until": "window", "windowMs": 1000}
    for queue, other in zip(QUEUES, reversed(QUEUES), strict=True):
        child = call("POST", f"queues/user-{queue}/jobs", {**job, "unique": unique})
        call("POST", f"queues/parent-{other}/jobs", {"tags": job["tags"], "dependsOn": [child["id"]]})
        ack(lease(f"user-{queue}", 1), result="ERASE-ME-result")
    call("POST", "cluster/checkpoint")
    time.sleep(unique["windowMs"] / 1000)


{function.__name__: function for function in (load, ids, shards, finish, permits, follow_ups, personal_data)}[command]()
