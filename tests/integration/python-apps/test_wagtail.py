"""Wagtail's project template on PostgreSQL and memcached, with the default worker."""

import os
import subprocess
import sys
import uuid
from contextlib import contextmanager

import psycopg
import pytest

SETTINGS = """
INSTALLED_APPS = [*dict.fromkeys([*INSTALLED_APPS, "django.contrib.postgres", "raftqueue.django"])]
DATABASES = {"default": {"ENGINE": "django.db.backends.postgresql", "NAME": "%s", "ATOMIC_REQUESTS": True}}
CACHES = {"default": {"BACKEND": "django.core.cache.backends.memcached.PyMemcacheCache", "LOCATION": "%s/cache.sock"}}
TASKS = {"default": {"BACKEND": "raftqueue.django.TaskBackend"}}
"""

TASKS = """
from django.core.cache import cache
from django.tasks import task

@task
def increment(key):
    return cache.incr(key)
"""

COUNT = """
from home.tasks import cache, increment

cache.set_many({f"key-{n}": n * 1000 for n in range(300)}, None)
client = increment.get_backend().client
client.pause_queue("default")  # A backlog makes the tasks run concurrently.
results = [increment.enqueue(f"key-{n}") for n in range(300)]
client.resume_queue("default")
for n, result in enumerate(results):
    assert client.wait_for_result(result.id, 120) == n * 1000 + 1, "A task got the value of another."
"""

RENAME = """
from django.contrib.auth.models import User
from django.test import Client
from home.models import HomePage
from home.tasks import increment

def drain():
    client = increment.get_backend().client
    for job in client.list_jobs("default"):
        client.wait_for_result(job.id, 120)

browser, home = Client(), HomePage.objects.get()
browser.force_login(User.objects.create_superuser("editor"))
titles = "apple banana cherry grape lemon mango olive peach plum quince".split()
pages = {title: home.add_child(instance=HomePage(title="Draft", slug=f"page-{n}")) for n, title in enumerate(titles)}
drain()
for title, page in pages.items():
    form = {"title": title, "slug": page.slug, "action-publish": "1"}
    assert browser.post(f"/admin/pages/{page.id}/edit/", form).status_code == 302
drain()
found = [title for title, page in pages.items() if list(HomePage.objects.search(title)) == [page]]
assert found == titles, found
"""


@contextmanager
def running(directory, *command):
    with subprocess.Popen(command, cwd=directory) as process:
        try:
            yield
        finally:
            process.terminate()


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    site, database = tmp_path_factory.mktemp("site"), f"wagtail_{uuid.uuid4().hex}"
    with psycopg.connect(autocommit=True) as connection:
        connection.execute(f"create database {database}")
    subprocess.run(["wagtail", "start", "mysite", site], check=True)
    with (site / "mysite/settings/base.py").open("a") as file:
        file.write(SETTINGS % (database, site))
    (site / "home/tasks.py").write_text(TASKS)
    with running(site, "memcached", "-s", "cache.sock", *(["-u", "root"] if os.geteuid() == 0 else [])):
        subprocess.run([sys.executable, "manage.py", "migrate", "-v0"], cwd=site, check=True)
        with running(site, sys.executable, "manage.py", "raftqueue_worker"):
            yield site


@pytest.mark.parametrize("program", [RENAME, COUNT], ids=["search finds renamed pages", "tasks get their own cache values"])
def test_the_site(site, program):
    subprocess.run([sys.executable, "manage.py", "shell", "-c", program], cwd=site, check=True)
