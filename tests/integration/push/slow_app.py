"""A WSGI application whose requests take a second, and continue after the client has left."""

import time


def app(environ, start_response):
    if environ["REQUEST_METHOD"] == "POST":
        environ["wsgi.input"].read()
        print("job started", flush=True)
        time.sleep(1)
    start_response("204 No Content", [])
    return []
