"""The node that the tests share. Unlike a `LocalNode`, it has four shards and requires a token."""

import atexit
import contextlib
import http.client
import json
import os
import shutil
import socket
import subprocess
import sys
import tempfile
import time
from pathlib import Path

REPOSITORY = Path(__file__).resolve().parents[3]
TOKEN = "python-suite-admin-token-0123456789"
START_TIMEOUT_SECONDS = 120
ADVICE = "Install the .NET 11 SDK, or set RAFTQUEUE_PUBLISHED to a directory that contains the raftqueue program."


def find_or_build() -> str:
    """Returns the path of the program."""
    directory = os.environ.get("RAFTQUEUE_PUBLISHED") or build()
    if (program := shutil.which("raftqueue", path=directory)) is None:
        raise FileNotFoundError(f"{directory} does not contain the raftqueue program.")
    return os.path.abspath(program)


def build() -> str:
    if shutil.which("dotnet") is None:
        raise FileNotFoundError(f"The tests need a server, but dotnet was not found. {ADVICE}")
    print("Building the server...", file=sys.stderr)
    command = ["dotnet", "build", "src/RaftQueue", "-c", "Release", "-t:Build", "-getProperty:TargetDir,NetCoreRoot"]
    result = subprocess.run(command, cwd=REPOSITORY, env=os.environ | {"DOTNET_NOLOGO": "1"}, stdout=subprocess.PIPE)
    if result.returncode != 0:
        raise RuntimeError(f"The server could not be built. {ADVICE}")
    properties: dict[str, str] = json.loads(result.stdout)["Properties"]
    os.environ["DOTNET_ROOT"] = properties["NetCoreRoot"]  # The program does not search the PATH for its runtime.
    return properties["TargetDir"]


def start(program: str) -> str:
    """Starts a node that runs until this process exits, and returns its address."""
    directory = Path(tempfile.mkdtemp(prefix="raftqueue-"))
    atexit.register(shutil.rmtree, directory)
    with socket.create_server(("127.0.0.1", 0)) as first, socket.create_server(("127.0.0.1", 0)) as second:
        port, peer_port = first.getsockname()[1], second.getsockname()[1]
    member = {"Http": f"http://127.0.0.1:{port}", "Peer": f"127.0.0.1:{peer_port}"}
    settings = {"ClusterId": "test", "NodeId": 1, "DataDirectory": str(directory / "data"), "Shards": 4, "AdminToken": TOKEN}
    (directory / "node.json").write_text(json.dumps({"RaftQueue": {**settings, **member, "Members": [{"Id": 1, **member}]}}))

    # These variables would override the file, and could name the data directory of a real node.
    environment = {name: value for name, value in os.environ.items() if not name.lower().startswith("raftqueue")}
    with (directory / "node.log").open("wb") as log:
        command = [program, "serve", "--config", str(directory / "node.json"), "--stop-with-input"]
        node = subprocess.Popen(command, env=environment, stdin=subprocess.PIPE, stdout=log, stderr=log)
    atexit.register(node.communicate)  # Closes the node's input, and waits for it to exit.

    deadline = time.monotonic() + START_TIMEOUT_SECONDS
    while not is_ready(port):
        if node.poll() is not None or time.monotonic() > deadline:
            node.kill()
            raise RuntimeError(f"The node did not start. Its output:\n{(directory / 'node.log').read_text()}")
        time.sleep(0.05)
    return member["Http"]


def is_ready(port: int) -> bool:
    try:
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=5)) as connection:
            connection.request("GET", "/healthz/ready")
            return connection.getresponse().status == 200
    except OSError:
        return False
