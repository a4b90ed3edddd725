"""The package, its samples and typed_usage.py pass `mypy --strict`."""

import os
import subprocess
import sys
import unittest

from tests.server import REPOSITORY


class TypeTests(unittest.TestCase):
    def test_mypy_reports_no_errors(self):
        command = [sys.executable, "-m", "mypy", "--config-file", "clients/python/pyproject.toml", "--cache-dir", os.devnull]
        # The suite python-apps, which has OpenTelemetry and Django, checks raftqueue.otel and raftqueue.django.
        command += ["--exclude", "/(django|otel)/"]
        # Debian's mypy still treats typed keyword arguments (PEP 692) as experimental.
        command += ["--enable-incomplete-feature", "Unpack"]
        command += ["clients/python/src", "samples/python", "samples/import/python"]
        command += ["clients/python/tests/package/typed_usage.py"]
        result = subprocess.run(command, cwd=REPOSITORY, capture_output=True, text=True)
        self.assertEqual(0, result.returncode, result.stdout + result.stderr)
