"""Settings for development. PostgreSQL is configured with the PG… variables, and RaftQueue with RAFTQUEUE_SERVER."""

import os

DEBUG = True
SECRET_KEY = "only-for-this-sample"
ROOT_URLCONF = "shop.urls"
INSTALLED_APPS = ["raftqueue.django", "shop"]
EMAIL_BACKEND = "django.core.mail.backends.console.EmailBackend"

DATABASES = {"default": {"ENGINE": "django.db.backends.postgresql", "NAME": os.environ.get("PGDATABASE", "shop")}}

TASKS = {"default": {"BACKEND": "raftqueue.django.TaskBackend", "QUEUES": ["mail", "reports"], "OPTIONS": {"max_attempts": 5}}}
