"""The package has no import cycles, counting the imports in functions and under `TYPE_CHECKING`."""

import ast
import unittest
from graphlib import TopologicalSorter
from importlib.util import resolve_name
from pathlib import Path

ROOT = Path(__file__).resolve().parents[4] / "clients/python/src"
FILES = {".".join(file.relative_to(ROOT).with_suffix("").parts).removesuffix(".__init__"): file for file in ROOT.rglob("*.py")}


def imports_of(file):
    for node in ast.walk(ast.parse(file.read_bytes())):
        if isinstance(node, ast.Import):
            yield from (each.name for each in node.names)
        elif isinstance(node, ast.ImportFrom):
            base = resolve_name("." * node.level + (node.module or ""), ".".join(file.parent.relative_to(ROOT).parts))
            yield from (name if (name := f"{base}.{each.name}") in FILES else base for each in node.names)


class ImportTests(unittest.TestCase):
    def test_the_modules_have_no_cycles(self):
        graph = {module: set(imports_of(file)) for module, file in FILES.items()}
        TopologicalSorter(graph).prepare()  # Raises an error that lists the cycle.
