"""The pipes between a supervisor and a worker process.

The supervisor writes one byte for each request to the process's standard input, which also closes if the supervisor dies.
Forwarding signals instead would count one twice if it is sent to every process, as systemd does. The process writes its
`Status` to a second pipe, as lines of JSON.
"""

import contextlib
import json
import math
import os
import subprocess
import sys
from dataclasses import dataclass
from typing import Any

SUPERVISED_VARIABLE = "RAFTQUEUE_SUPERVISED"

STOP = b"."
DRAIN = b"d"


@dataclass
class Status:
    """What a worker process reports. The defaults describe one that is still importing the application.

    Attributes:
        deadline: When the process must end unless it reports again. All processes share the monotonic clock.
        grace_seconds, exit_seconds: Together, how long the process may live after a request to stop.
        replacement_reason: Why the process asks to be replaced, if it does.
        is_fatal: The worker raised an error, so a restart would fail again.
        has_failed_import: The application could not be imported.
    """

    deadline: float = math.inf
    deadline_reason: str = ""
    grace_seconds: float = 0.0
    exit_seconds: float = 15.0
    has_started_job: bool = False
    replacement_reason: str = ""
    is_fatal: bool = False
    has_failed_import: bool = False

    def send(self, pipe: int) -> None:
        # The supervisor may be dead or suspended. A line is short enough to be written entirely or not at all.
        with contextlib.suppress(OSError):
            os.write(pipe, json.dumps(vars(self)).encode() + b"\n")


def spawn_options(pipe: int) -> dict[str, Any]:
    """Returns the arguments of `Popen` that pass on the status pipe, and give the process its own group."""
    options: dict[str, Any]
    if sys.platform == "win32":
        import msvcrt

        pipe = msvcrt.get_osfhandle(pipe)
        os.set_handle_inheritable(pipe, True)
        options = {"startupinfo": subprocess.STARTUPINFO(lpAttributeList={"handle_list": [pipe]})}
    else:
        options = {"pass_fds": [pipe], "start_new_session": True}
    return options | {"env": os.environ | {SUPERVISED_VARIABLE: str(pipe)}}


def open_status_pipe() -> int:
    pipe = int(os.environ.pop(SUPERVISED_VARIABLE))
    if sys.platform == "win32":
        import msvcrt

        pipe = msvcrt.open_osfhandle(pipe, os.O_WRONLY)
    else:
        os.set_blocking(pipe, False)
    os.set_inheritable(pipe, False)
    return pipe
