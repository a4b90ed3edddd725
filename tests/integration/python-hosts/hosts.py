"""Usage: hosts.py HOST PORT DIRECTORY. Requests the site's pages concurrently. Without arguments, lists the hosts."""

import asyncio
import contextlib
import os
import signal
import socket
import ssl
import subprocess
import sys
import uuid
from urllib.parse import urlsplit

import aiohttp

GUNICORN = "gunicorn --bind 127.0.0.1:{port} --workers 2 --timeout 120 --no-control-socket"
UWSGI = "uwsgi --http-socket 127.0.0.1:{port} --master --processes 2 --die-on-term --need-app --disable-logging -w shop.wsgi"
UVICORN = "uvicorn --port {port} --no-access-log shop.asgi:application"
HOSTS = {
    "gunicorn-sync": f"{GUNICORN} shop.wsgi",
    "gunicorn-sync-preload": f"{GUNICORN} --preload shop.wsgi",
    "gunicorn-gthread": f"{GUNICORN} --threads 8 shop.wsgi",
    "gunicorn-gthread-preload": f"{GUNICORN} --threads 8 --preload shop.wsgi",
    "gunicorn-gevent": f"{GUNICORN} -k gevent shop.wsgi",
    "gunicorn-gevent-preload": f"{GUNICORN} -k gevent --preload shop.wsgi",
    "gunicorn-gevent-preload-early-patch": f"{GUNICORN} -k gevent --preload -c python:shop.patching shop.wsgi",
    "uwsgi-prefork": UWSGI,
    "uwsgi-threads": f"{UWSGI} --threads 8",
    "uwsgi-threads-lazy-apps": f"{UWSGI} --threads 8 --lazy-apps",
    "uwsgi-gevent": f"{UWSGI} --gevent 100 --gevent-monkey-patch",
    "uwsgi-gevent-early-patch": f"{UWSGI} --gevent 100 --gevent-early-monkey-patch",
    "uvicorn": UVICORN,
    "uvicorn-workers": f"{UVICORN} --workers 2 --timeout-worker-healthcheck 120",
}
# These apply gevent's patches after Django is loaded, which breaks its database connections even without RaftQueue.
PATCHED_LATE = ["gunicorn-gevent-preload", "uwsgi-gevent"]
DATABASE_PAGES = ["task", "transaction", "outbox"]
PAGES = ["jobs", "management", "events", "tls", "failover"]
REQUESTS_PER_PAGE = 6
PATIENCE_SECONDS = 120


async def start_tls_proxy(directory):
    async def copy(reader, writer):
        with contextlib.closing(writer), contextlib.suppress(OSError):
            while data := await reader.read(65536):
                writer.write(data)

    async def forward(reader, writer):
        node_reader, node_writer = await asyncio.open_connection("127.0.0.1", urlsplit(os.environ["RAFTQUEUE_SERVER"]).port)
        await asyncio.gather(copy(reader, node_writer), copy(node_reader, writer))

    command = "openssl req -x509 -newkey ed25519 -nodes -keyout key -out ca -subj /CN=test -addext subjectAltName=IP:127.0.0.1"
    subprocess.run(command.split(), cwd=directory, check=True, capture_output=True)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(f"{directory}/ca", f"{directory}/key")
    return await asyncio.start_server(forward, "127.0.0.1", 0, ssl=tls)


async def request_pages(server, port, pages, timeout):
    async def get(page):
        name = uuid.uuid4().hex
        async with aiohttp.request("GET", f"http://127.0.0.1:{port}/{page}/{name}") as response:
            text = await response.text()
            assert (response.status, text) == (200, name), f"/{page}: {text}"

    while True:
        assert server.returncode is None, "The server has exited."
        with contextlib.suppress(ConnectionRefusedError), socket.create_connection(("127.0.0.1", port)):
            break
        await asyncio.sleep(0.1)
    for response in asyncio.as_completed(map(get, pages * REQUESTS_PER_PAGE)):
        await response
        timeout.reschedule(asyncio.get_running_loop().time() + PATIENCE_SECONDS)


async def check(host, port, directory):
    proxy, silent = await start_tls_proxy(directory), socket.create_server(("127.0.0.1", 0))
    environment = os.environ | {
        "TLS_SERVER": f"https://127.0.0.1:{proxy.sockets[0].getsockname()[1]}",
        "SILENT_SERVER": f"http://127.0.0.1:{silent.getsockname()[1]}",
        "USES_DATABASE": "" if host in PATCHED_LATE else "true",
        "RAFTQUEUE_CA": f"{directory}/ca",
    }
    pages = PAGES + ([] if host in PATCHED_LATE else DATABASE_PAGES)
    if "gevent" not in host:  # For an asynchronous view, Django itself starts an event loop.
        pages.append("asynchronous")
    command = HOSTS[host].format(port=port).split()
    server = await asyncio.create_subprocess_exec(*command, env=environment, stdin=subprocess.DEVNULL, process_group=0)
    try:
        async with asyncio.timeout(PATIENCE_SECONDS) as timeout:
            await request_pages(server, int(port), pages, timeout)
            server.terminate()
            await server.wait()
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(server.pid, signal.SIGKILL)
        await server.wait()


if sys.argv[1:]:
    asyncio.run(check(*sys.argv[1:]))
else:
    print(*HOSTS, sep="\n")
