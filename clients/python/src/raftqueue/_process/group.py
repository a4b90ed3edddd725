"""Ends the subprocesses of a worker process with it. Windows has no process groups that can be killed."""

import contextlib
import os
import signal
import sys

_GUARD = "import os; os.read(0, 1); os.killpg(0, 9)"


def kill_group(leader_id: int) -> None:
    """Kills what is left of the group of a process that has exited."""
    if sys.platform != "win32":
        # macOS raises PermissionError if only zombies are left.
        with contextlib.suppress(ProcessLookupError, PermissionError, ChildProcessError):
            os.killpg(leader_id, signal.SIGKILL)
            while True:  # The first process of a container inherits the orphans, and must reap them.
                os.waitpid(-leader_id, 0)


def guard_own_group() -> None:
    """Starts a small process that kills this group when this process ends, in case the supervisor is dead by then."""
    if sys.platform != "win32":
        read_end, write_end = os.pipe()
        os.posix_spawn(
            sys.executable,
            [sys.executable, "-I", "-S", "-c", _GUARD],
            os.environ,
            file_actions=[(os.POSIX_SPAWN_DUP2, read_end, 0)],
            setsigmask=[signal.SIGINT, signal.SIGTERM],
        )
        os.close(read_end)
        open_ends = [write_end]  # A forked process must not keep the pipe open, and its own forks must not close it again.
        os.register_at_fork(after_in_child=lambda: os.close(open_ends.pop()) if open_ends else None)
