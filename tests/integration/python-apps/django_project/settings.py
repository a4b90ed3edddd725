import os

INSTALLED_APPS = ["raftqueue.django", "django_project"]
TIME_ZONE = "Asia/Tokyo"
DATABASES = {
    "default": {
        "ENGINE": "django.db.backends.postgresql",
        "NAME": os.environ["PGDATABASE"],
        "CONN_MAX_AGE": None,
        "CONN_HEALTH_CHECKS": True,
    }
}
DATABASES["second"] = dict(DATABASES["default"])
TASKS = {
    "default": {"BACKEND": "raftqueue.django.TaskBackend", "QUEUES": ["default", "other"]},
    "immediate": {"BACKEND": "django.tasks.backends.immediate.ImmediateBackend"},
}
