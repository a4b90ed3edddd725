"""A web process that only enqueues tasks does not load the worker's transport."""

import subprocess
import sys


def test_the_backend_does_not_import_aiohttp():
    code = "import sys; from raftqueue.django import TaskBackend; assert 'aiohttp' not in sys.modules"
    subprocess.run([sys.executable, "-c", code], check=True)
