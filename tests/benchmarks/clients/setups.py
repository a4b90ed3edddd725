"""Starts the cluster of a setup, from the files that `raftqueue init` writes."""

import json
import os
import subprocess

from rows import PLAIN, SECURE

HOSTS = "127.0.0.1", "127.0.0.2", "127.0.0.3"


def _adapt(settings, setup):
    """Moves a node to its loopback address, and removes the protections that the setup does not have."""
    node = settings["RaftQueue"]
    if setup != SECURE:
        del settings["Kestrel"], node["AdminTokenFile"]
        for member in node["Members"]:
            member["Http"] = member["Http"].replace("https:", "http:")
    if setup == PLAIN:
        del node["PeerTls"]
    own = node["Members"][node["NodeId"] - 1]
    node.update(Http=own["Http"], Peer=own["Peer"], DataDirectory="data")
    return settings


def start_nodes(scratch, build, setup, port, cleanup):
    """Creates the directory BUILD/SETUP and returns the nodes' processes, which the exit stack `cleanup` kills."""
    directory = build / setup
    init = [build / "bin/raftqueue", "init", *HOSTS, "--dir", directory]
    subprocess.run([*init, "--port", str(port), "--peer-port", str(port + 1000)], stdout=subprocess.DEVNULL, check=True)
    (directory / "nodes.sync").write_bytes(bytes(8))
    environment = os.environ | {"LD_PRELOAD": scratch / "slowsync.so", "SLOWSYNC_CONTROL": directory / "nodes.sync"}
    processes = []
    for file in sorted(directory.glob("node?/node.json")):
        file.write_text(json.dumps(_adapt(json.loads(file.read_text()), setup)))
        serve = [build / "bin/raftqueue", "serve", "--config", file]
        with file.with_suffix(".log").open("w") as log:
            process = cleanup.enter_context(subprocess.Popen(serve, cwd=file.parent, env=environment, stdout=log, stderr=log))
        cleanup.callback(process.kill)
        processes.append(process)
    return processes
