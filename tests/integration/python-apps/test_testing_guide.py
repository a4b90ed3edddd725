"""Runs the tests of the testing guide as a user's project would, with the plugin that the package declares."""

import os
import re
import subprocess
import sys
import tomllib
from pathlib import Path

ROOT = Path(__file__).parents[3]


def test_the_examples_pass(tmp_path):
    guide = (ROOT / "docs/guides/python/testing.md").read_text(encoding="utf-8")
    for name, code in re.findall(r"^```python\n# (\S+)\n(.*?)^```", guide, re.MULTILINE | re.DOTALL):
        (tmp_path / name).write_text(code)
    project = tomllib.loads((ROOT / "clients/python/pyproject.toml").read_text(encoding="utf-8"))["project"]
    [plugin] = project["entry-points"]["pytest11"].values()
    process = subprocess.run(
        [sys.executable, "-m", "pytest", "-q", "-W", "error", "-p", plugin],
        cwd=tmp_path,
        env={**os.environ, "RAFTQUEUE_SERVER": "http://127.0.0.1:1"},
        capture_output=True,
        text=True,
        check=False,
    )
    assert process.returncode == 0, process.stdout + process.stderr
    assert "3 passed" in process.stdout
