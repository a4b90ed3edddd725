"""Detects the patches under which a worker's threads and event loops would block each other forever."""

import sys


def patching_error() -> RuntimeError | None:
    """Either module may be only partly imported by a handler's thread."""
    if getattr(sys.modules.get("gevent.monkey"), "saved", None):
        library = "gevent"
    elif getattr(sys.modules.get("eventlet.patcher"), "already_patched", None):
        library = "eventlet"
    else:
        return None
    return RuntimeError(
        f"A worker cannot run in this process, because {library} has replaced parts of the standard library. Apply its monkey "
        "patches only in the web server's entry point, such as wsgi.py, and not in a module that the worker imports."
    )
