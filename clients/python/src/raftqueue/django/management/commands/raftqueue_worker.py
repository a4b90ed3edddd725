"""The command `manage.py raftqueue_worker`."""

from argparse import ArgumentParser
from typing import Any

from django.core.management.base import BaseCommand, CommandError
from django.tasks import DEFAULT_TASK_BACKEND_ALIAS

from ...._process.cli import add_process_arguments, run_worker
from ..._worker import create_worker

_WORKER_OPTIONS = ("queues", "concurrency", "max_prefetch", "lease", "grace_period")


class Command(BaseCommand):
    help = "Run the tasks of a RaftQueue backend until SIGTERM or Ctrl-C."

    def add_arguments(self, parser: ArgumentParser) -> None:
        add = parser.add_argument
        add("--backend", default=DEFAULT_TASK_BACKEND_ALIAS, metavar="ALIAS", help="The entry of TASKS. Default: default.")
        text = "A queue to process. Repeat it in strict order of priority. Default: all QUEUES, with equal weights."
        add("--queue", action="append", dest="queues", metavar="NAME", help=text)
        add("--concurrency", type=int, metavar="N", help="The number of tasks that each process runs at once. Default: 10.")
        add("--max-prefetch", type=int, metavar="N", help="The number of leased tasks that may wait for a slot. Default: 200.")
        add("--lease", type=float, metavar="SECONDS", help="How long a task stays leased after a crash. Default: the queue's.")
        add("--grace-period", type=float, metavar="SECONDS", help="How long tasks may continue after a signal. Default: 25.")
        add_process_arguments(parser)

    def handle(self, *args: Any, **options: Any) -> None:
        if not self._called_from_command_line:
            if options["processes"] or options["max_jobs_per_process"] or options["max_memory_mib"]:
                raise CommandError("A supervisor repeats the command line, so its options cannot be used with call_command.")
            options["processes"] = 0
        chosen = {name: options[name] for name in _WORKER_OPTIONS if options[name] is not None}
        run_worker(lambda: create_worker(options["backend"], **chosen), options)
