"""The pytest plugin. Installing the package registers it."""

from collections.abc import Iterator

import pytest

from ._node import LocalNode


def _node() -> Iterator[LocalNode]:
    """An empty RaftQueue node for this test, to which all clients and workers of the process connect."""
    with LocalNode() as node:
        yield node


raftqueue_node = pytest.fixture(_node, name="raftqueue_node")
