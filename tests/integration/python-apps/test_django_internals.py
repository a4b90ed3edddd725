"""A Django whose internals have changed is rejected at startup, instead of after a transaction has committed."""

import subprocess
import sys

import pytest

PROGRAM = """
import django
from asgiref.sync import SyncToAsync
from django.conf import settings
from django.db.backends.base.base import BaseDatabaseWrapper as Connection
{change}
settings.configure(INSTALLED_APPS=["raftqueue.django"])
django.setup()
"""


@pytest.mark.parametrize(
    ("change", "name"),
    [
        ("del Connection.run_and_clear_commit_hooks", "run_and_clear_commit_hooks"),
        ("Connection.run_and_clear_commit_hooks = lambda self: None", "run_and_clear_commit_hooks"),
        ("Connection.on_commit = lambda self, hook: self.run_on_commit.append((hook, set()))", "run_on_commit"),
        ("Connection.commit_on_exit = property(None, lambda *_: None)", "commit_on_exit"),
        ("del SyncToAsync.context_to_thread_executor", "context_to_thread_executor"),
    ],
)
def test_the_error_names_what_has_changed(change, name):
    errors = subprocess.run([sys.executable, "-c", PROGRAM.format(change=change)], capture_output=True, text=True).stderr
    assert name in errors.partition("ImproperlyConfigured: ")[2]
