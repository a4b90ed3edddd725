"""The integrations are optional, so the package must not load a library only because it is installed."""

import subprocess
import sys


def test_the_package_imports_no_optional_library():
    program = "import sys, raftqueue; print(*sys.modules)"
    modules = subprocess.run([sys.executable, "-c", program], check=True, capture_output=True, text=True).stdout.split()
    assert "raftqueue" in modules
    assert not {"django", "opentelemetry", "psycopg", "pydantic", "pytest", "sentry_sdk"} & set(modules)
