"""The Django application, which provides the management command."""

from django.apps import AppConfig


class RaftQueueConfig(AppConfig):
    name = "raftqueue.django"
    label = "raftqueue"
    verbose_name = "RaftQueue"
