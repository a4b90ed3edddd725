"""Run `python -m unittest` in the parent directory.

Importing this package starts a node, and points this process and its children at that node and at the code in `src`.
"""

import os
import sys
from importlib.util import find_spec

from tests import server

if find_spec("aiohttp") is None:
    raise ModuleNotFoundError(f"aiohttp is missing. In clients/python, run: {sys.executable} -m pip install -e '.[test]'")

SOURCE = str(server.REPOSITORY / "clients/python/src")
sys.path.insert(0, SOURCE)
os.environ["PYTHONPATH"] = os.pathsep.join(filter(None, [SOURCE, os.environ.get("PYTHONPATH")]))

PROGRAM = server.find_or_build()
os.environ["PATH"] = os.pathsep.join([os.path.dirname(PROGRAM), *os.get_exec_path()])
os.environ["RAFTQUEUE_SERVER"] = server.start(PROGRAM)
os.environ["RAFTQUEUE_TOKEN"] = server.TOKEN
os.environ.pop("RAFTQUEUE_EXECUTABLE", None)
os.environ.pop("RAFTQUEUE_TOKEN_FILE", None)
