"""Detects a module that runs its worker as a side effect of being imported."""

import multiprocessing
from contextvars import ContextVar

command_is_importing = ContextVar("raftqueue_command_is_importing", default=False)

_ADVICE = 'Run the worker under `if __name__ == "__main__":`.'


def refuse_during_import() -> None:
    # multiprocessing sets this attribute while a new process imports the main module, and has no public equivalent.
    if getattr(multiprocessing.current_process(), "_inheriting", False):
        raise RuntimeError(f"multiprocessing is importing the main module, so its process would become a worker. {_ADVICE}")
    if command_is_importing.get():
        raise RuntimeError(f"The worker command is importing this module, and will run the worker itself. {_ADVICE}")
