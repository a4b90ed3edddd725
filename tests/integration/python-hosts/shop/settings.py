SECRET_KEY = "test"
ALLOWED_HOSTS = ["127.0.0.1"]
ROOT_URLCONF = "shop.views"
INSTALLED_APPS = ["raftqueue.django", "shop"]
DATABASES = {"default": {"ENGINE": "django.db.backends.postgresql", "NAME": "postgres"}}
TASKS = {
    "default": {"BACKEND": "raftqueue.django.TaskBackend", "OPTIONS": {"retry_for": 120}},
    "outbox": {"BACKEND": "raftqueue.django.TaskBackend", "OPTIONS": {"retry_for": 120, "outbox": True}},
}
