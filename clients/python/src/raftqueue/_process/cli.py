"""The command line of `python -m raftqueue worker` and `raftqueue-worker`."""

import argparse
import importlib
import os
import sys
from collections.abc import Callable

from .._worker import Worker
from .child import SUPERVISED_VARIABLE, run_child
from .importing import command_is_importing
from .supervisor import supervise

_DESCRIPTION = "Run a worker until SIGTERM or Ctrl-C."


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m raftqueue")
    _add_arguments(parser.add_subparsers(required=True).add_parser("worker", help=_DESCRIPTION, description=_DESCRIPTION))
    _run(parser.parse_args())


def worker_main() -> None:
    parser = argparse.ArgumentParser(prog="raftqueue-worker", description=_DESCRIPTION)
    _add_arguments(parser)
    _run(parser.parse_args())


def add_processes_argument(parser: argparse.ArgumentParser) -> None:
    text = "Run N worker processes, and restart those that exit. Default: run the worker in this process."
    parser.add_argument("--processes", type=_count, metavar="N", help=text)


def run_worker(load: Callable[[], Worker], processes: int | None) -> None:
    """Runs the worker that `load` returns. Each of the `processes` repeats this process's command line, and gets here again."""

    def load_without_running() -> Worker:
        token = command_is_importing.set(True)
        try:
            return load()
        finally:
            command_is_importing.reset(token)

    if processes is None:
        load_without_running().run()
    elif os.environ.pop(SUPERVISED_VARIABLE, None):
        sys.exit(run_child(load_without_running))
    else:
        sys.exit(supervise([sys.executable, *sys.orig_argv[1:]], processes))


def _add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "worker", type=_reference, metavar="MODULE:ATTRIBUTE", help="The Worker to run, such as shop.jobs:worker."
    )
    add_processes_argument(parser)


def _run(arguments: argparse.Namespace) -> None:
    run_worker(lambda: _import_worker(*arguments.worker), arguments.processes)


def _import_worker(module: str, attribute: str) -> Worker:
    # Python adds the current directory for `-m`, but not for a console script.
    if os.getcwd() not in sys.path and not sys.flags.safe_path:
        sys.path.insert(0, os.getcwd())
    worker = getattr(importlib.import_module(module), attribute)
    if not isinstance(worker, Worker):
        raise TypeError(f"{module}:{attribute} must be a raftqueue.Worker, but its type is {type(worker).__name__}.")
    return worker


def _reference(text: str) -> tuple[str, str]:
    module, _, attribute = text.partition(":")
    if not all(name.isidentifier() for name in (*module.split("."), attribute)):
        raise argparse.ArgumentTypeError(f"expected a module and an attribute, such as shop.jobs:worker, but got {text!r}")
    return module, attribute


def _count(text: str) -> int:
    if not text.isdecimal() or int(text) < 1:
        raise argparse.ArgumentTypeError(f"expected an integer of at least 1, but got {text!r}")
    return int(text)
