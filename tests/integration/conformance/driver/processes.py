"""Child processes, and the driver's side of the program protocol that README.md describes."""

import json
import os
import signal
import subprocess
import threading

from waiting import Failure, expect, until

_children = []
_lock = threading.Lock()


def spawn(command, **options):
    with _lock:
        _children.append(subprocess.Popen(command, **options))
        return _children[-1]


def kill_all():
    """Kills every child process. The lock stays held, so that a scenario that is still running cannot start another one."""
    _lock.acquire()
    for child in _children:
        child.kill()
        child.wait()


class Program:
    """A running worker or producer, and the events that it has printed.

    `on_event` is called as soon as an event has been read, for scenarios that cannot wait for the next poll.
    """

    def __init__(self, command, servers, token, log_path):
        self.log_path = log_path
        self.on_event = lambda event: None
        self._events = []
        environment = os.environ | {"RAFTQUEUE_SERVER": ",".join(servers), "RAFTQUEUE_TOKEN": token}
        self._log = open(log_path, "a", buffering=1)  # noqa: SIM115 (the reader thread closes it)
        self._process = spawn(
            command, env=environment, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=self._log, text=True, bufsize=1
        )
        self._reader = threading.Thread(target=self._read, daemon=True)
        self._reader.start()

    def _read(self):
        with self._log:
            for line in self._process.stdout:
                self._log.write(line)
                self._events.append(event := json.loads(line))
                self.on_event(event)

    def events(self, kind, **fields):
        """Returns the events of this kind that have the given field values."""
        return [event for event in self._events if event["event"] == kind and fields.items() <= event.items()]

    def forget_events(self):
        self._events.clear()

    def await_events(self, count, kind, **fields):
        def found():
            has_ended = not self._reader.is_alive()
            events = self.events(kind, **fields)
            if has_ended and len(events) < count:
                raise Failure(f"the program ended before it reported {kind} {fields}")
            return len(events) >= count and events

        return until(f"the program reports {kind} {fields} (count {count})", found)

    def await_event(self, kind, **fields):
        return self.await_events(1, kind, **fields)[0]

    def send(self, message):
        self._process.stdin.write(json.dumps(message) + "\n")

    def signal(self, number):
        self._process.send_signal(number)

    def await_exit(self):
        """Waits for exit code 0. All events have then been read."""
        until("the program exits", lambda: self._process.poll() is not None and not self._reader.is_alive())
        expect("the exit code", self._process.returncode, 0)

    def stop(self):
        self.signal(signal.SIGTERM)
        self.await_exit()

    def kill(self):
        self._process.kill()
        self._process.wait()


class Producer(Program):
    def submit(self, calls):
        """Starts one concurrent enqueue call for each item."""
        self.send(calls)

    def enqueue(self, calls):
        """Makes the calls concurrently, and returns their `result` events in the same order."""
        before = len(self.events("result"))
        self.submit(calls)
        results = {event["name"]: event for event in self.await_events(before + len(calls), "result")[before:]}
        return [results[call["name"]] for call in calls]
