"""The load of groups.sh. Prints the number of jobs per second.

Usage: groups_load.py PORT GROUPS GROUP_CONCURRENCY JOBS fill|cycle

`fill` enqueues JOBS jobs, spread evenly over the groups. `cycle` leases and acks JOBS jobs, and enqueues a new job in the group
of each, so that every group stays active. Responses are searched instead of parsed, to leave the processors to the nodes.
"""

import http.client
import json
import re
import sys
import time
from concurrent.futures import ThreadPoolExecutor

BATCH = 100
CONNECTIONS = 8
JOB = b'{"group":"%s","payload":"' + b"x" * 100 + b'"}'
GROUP = re.compile(rb'"group":"([^"]+)"')
TOKEN = re.compile(rb'"token":"[^"]+"')

port, groups, concurrency, jobs = map(int, sys.argv[1:5])
queue = f"groups-{concurrency}"


def request(connection, method, path, body=None):
    connection.request(method, f"/v1/{path}", body, {"Content-Type": "application/json"})
    response = connection.getresponse()
    content = response.read()
    if response.status >= 300:
        raise RuntimeError(f"{method} {path}: {response.status} {content[:500]}")
    return content


def enqueue(connection, names):
    request(connection, "POST", f"queues/{queue}/jobs", b'{"jobs":[%s]}' % b",".join(JOB % name for name in names))


def fill(connection, batch):
    enqueue(connection, (b"customer-%d" % (job % groups) for job in range(batch * BATCH, (batch + 1) * BATCH)))


def cycle(connection, _):
    leased = request(connection, "POST", "leases", json.dumps({"queues": [queue], "maxJobs": BATCH}).encode())
    tokens = TOKEN.findall(leased)
    if len(tokens) != BATCH:
        raise RuntimeError(f"A lease request got {len(tokens)} jobs instead of {BATCH}.")
    request(connection, "POST", "leases/ack", b'{"acks":[{%s}]}' % b"},{".join(tokens))
    enqueue(connection, GROUP.findall(leased))


def run(first_batch):
    connection = http.client.HTTPConnection(leader)
    for batch in range(first_batch, jobs // BATCH, CONNECTIONS):
        step(connection, batch)


step = {"fill": fill, "cycle": cycle}[sys.argv[5]]
any_node = http.client.HTTPConnection("127.0.0.1", port)
request(any_node, "PUT", f"queues/{queue}", json.dumps({"groupConcurrency": concurrency, "keepFinished": 0}).encode())
shard = json.loads(request(any_node, "GET", "cluster"))["shards"][0]
leader = next(member["http"] for member in shard["members"] if member["id"] == shard["leader"]).split("/")[2]
started = time.monotonic()
with ThreadPoolExecutor(CONNECTIONS) as pool:
    list(pool.map(run, range(CONNECTIONS)))
print(round(jobs / (time.monotonic() - started)))
