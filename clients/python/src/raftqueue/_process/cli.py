"""The command line of `python -m raftqueue worker` and `raftqueue-worker`."""

import argparse
import importlib
import os
import sys
from collections.abc import Callable, Mapping
from typing import Any

from .._worker import Worker
from .channel import SUPERVISED_VARIABLE
from .child import run_child
from .green_threads import patching_error
from .importing import command_is_importing
from .supervisor import supervise
from .watchdog import Recycling

_DESCRIPTION = "Run a worker until SIGTERM or Ctrl-C."


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m raftqueue")
    _add_arguments(parser.add_subparsers(required=True).add_parser("worker", help=_DESCRIPTION, description=_DESCRIPTION))
    _run(parser.parse_args())


def worker_main() -> None:
    parser = argparse.ArgumentParser(prog="raftqueue-worker", description=_DESCRIPTION)
    _add_arguments(parser)
    _run(parser.parse_args())


def add_process_arguments(parser: argparse.ArgumentParser) -> None:
    text = "Supervise N worker processes. 0 runs the worker in this process, for example for a debugger. Default: 1."
    parser.add_argument("--processes", type=lambda value: _count(value, 0), metavar="N", help=text)
    parser.add_argument("--max-jobs-per-process", type=_count, metavar="N", help="Replace a process after N jobs.")
    text = "Replace a process whose resident memory exceeds N MiB after a job."
    parser.add_argument("--max-memory-mib", type=_count, metavar="N", help=text)


def run_worker(load: Callable[[], Worker], options: Mapping[str, Any]) -> None:
    """Runs the worker that `load` returns. Each process repeats this process's command line, and gets here again."""

    def load_without_running() -> Worker:
        token = command_is_importing.set(True)
        try:
            return load()
        finally:
            command_is_importing.reset(token)
            if error := patching_error():  # The patches can also break the import, with a misleading error.
                raise error

    if error := patching_error():  # A supervisor needs real threads too.
        sys.exit(str(error))
    recycling = Recycling(options["max_jobs_per_process"], options["max_memory_mib"])
    if recycling.max_memory_mib and sys.platform == "win32":
        sys.exit("--max-memory-mib is not available on Windows.")
    if options["processes"] == 0:
        if recycling != Recycling():
            sys.exit("Only a supervisor can replace a process, so --processes must be at least 1.")
        load_without_running().run()
    elif SUPERVISED_VARIABLE in os.environ:
        sys.exit(run_child(load_without_running, recycling))
    else:
        sys.exit(supervise([sys.executable, *sys.orig_argv[1:]], options["processes"] or 1))


def _add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "worker", type=_reference, metavar="MODULE:ATTRIBUTE", help="The Worker to run, such as shop.jobs:worker."
    )
    add_process_arguments(parser)


def _run(arguments: argparse.Namespace) -> None:
    run_worker(lambda: _import_worker(*arguments.worker), vars(arguments))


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


def _count(text: str, minimum: int = 1) -> int:
    if not text.isdecimal() or int(text) < minimum:
        raise argparse.ArgumentTypeError(f"expected an integer of at least {minimum}, but got {text!r}")
    return int(text)
