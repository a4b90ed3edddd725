from importlib import import_module

from django.core.asgi import get_asgi_application

application = get_asgi_application()
import_module("shop.views").connect()
