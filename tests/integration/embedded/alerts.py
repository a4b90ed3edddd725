"""Evaluates the cluster's alert rules in a Prometheus that scrapes MetricsProgram.cs.

Usage: alerts.py APPLICATION-DIRECTORY SMALL-DISK PORT, from the repository root.
"""

import contextlib
import json
import re
import shutil
import subprocess
import sys
import tempfile
import time
import urllib.parse
import urllib.request
from pathlib import Path

application, disk, port = Path(sys.argv[1]), sys.argv[2], int(sys.argv[3])
target, prometheus = f"127.0.0.1:{port}", f"127.0.0.1:{port + 1}"
rules = Path("cluster-config/prometheus/alerts.yml").read_text()
http = urllib.request.build_opener(urllib.request.ProxyHandler({}))
# The node has no peers or certificates, and the application uses no quota or maxJobs.
UNUSED = re.compile("peer_|certificate_|quota_|max_jobs|^raftqueue_cluster$")


def labels(query, label):
    with http.open(f"http://{prometheus}/api/v1/query?{urllib.parse.urlencode({'query': query})}", timeout=60) as response:
        return {series["metric"][label] for series in json.load(response)["data"]["result"]}


def expect(query, label, expected):
    deadline = time.monotonic() + 90
    while True:
        try:
            actual = labels(query, label)
        except OSError as error:
            actual = error
        if actual == expected:
            return
        assert time.monotonic() < deadline, f"{query} returns {actual} instead of {expected}."
        time.sleep(0.2)


def expect_alerts(*names):
    expect("ALERTS", "alertname", {f"RaftQueue{name}" for name in names})


def post(path):
    http.open(f"http://{target}/{path}", b"", timeout=60).close()


def start(name, directory, *command):
    with (application / f"{name}.log").open("w") as log:
        process = stack.enter_context(subprocess.Popen(command, cwd=directory, stdout=log, stderr=log))
    stack.callback(process.kill)
    return process


def start_prometheus():
    """Changes only the waiting times and the backlog's threshold in the rules."""
    directory = Path(stack.enter_context(tempfile.TemporaryDirectory()))
    (directory / "alerts.yml").write_text(re.sub(r" +for: .*\n", "", rules).replace("> 15 * 60", "> 1"))
    job = {"job_name": "shop", "static_configs": [{"targets": [target], "labels": {"raftqueue_cluster": "shop"}}]}
    intervals = {"scrape_interval": "1s", "evaluation_interval": "500ms"}
    settings = {"global": intervals, "rule_files": ["alerts.yml"], "scrape_configs": [job]}
    (directory / "prometheus.yml").write_text(json.dumps(settings))
    options = "--config.file=prometheus.yml", "--storage.tsdb.path=data", f"--web.listen-address={prometheus}"
    start("prometheus", directory, "prometheus", *options)


with contextlib.ExitStack() as stack:
    home = Path(stack.enter_context(tempfile.TemporaryDirectory(dir=disk)))
    app = start("application", home, "dotnet", application / "App.dll", f"--urls=http://{target}")
    start_prometheus()
    expect("raftqueue_ready == 1", "raftqueue_cluster", {"shop"})

    post("enqueue")
    expect_alerts("QueueDelayed")
    names = {name for name in re.findall(r"raftqueue_\w+", rules) if not UNUSED.search(name)}
    expect(f'{{__name__=~"{"|".join(names)}"}}', "__name__", names)

    post("abandon")
    expect_alerts("DeadJobs", "JobsFailing")
    post("delete")
    expect('{__name__=~"raftqueue_queue_.*"}', "queue", set())
    expect_alerts()

    usage = shutil.disk_usage(home)
    (home / "filler").write_bytes(bytes(usage.free - usage.total // 8))
    expect_alerts("DiskLow")
    app.terminate()
    assert app.wait(60) == 0
    expect_alerts("NodeDown", "ClusterDown")
