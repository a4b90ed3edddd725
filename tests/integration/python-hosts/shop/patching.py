"""A gunicorn configuration that applies gevent's patches before the site is loaded."""

from gevent import monkey

monkey.patch_all()
