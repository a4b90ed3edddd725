# ruff: noqa: F821
import os
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.error import HTTPError
from urllib.request import urlopen

# paste python/middleware.md: class TenantMiddleware
client = raftqueue.Client(middleware=[TenantMiddleware()], retry_for=0)
worker = raftqueue.Worker(["orders", "exports", "parts", "mail"], middleware=[TenantMiddleware()], concurrency=10)
# paste sagas.md from @worker until client.enqueue: def fulfill


class AddressError(Exception):
    pass


def call(action, key=""):
    try:
        urlopen(f"{os.environ['SHOP']}?tenant={tenant.get()}&action={action}&key={key}").close()
    except HTTPError as error:
        raise AddressError() if action == "ship" else raftqueue.PermanentError(action) from error


class Shop:
    def __getattr__(self, action):
        return lambda *arguments: call(action, arguments[-1])


def part(kind):
    return {"payload": kind, "type": "part", "unique": raftqueue.Unique(kind, window=3600)}


@worker.handler("export")
def export(job):
    job.step("export", call, "export")
    job.wait_for_jobs("parts", [raftqueue.NewJob(**part("child"))], queue="parts")
    client.enqueue("parts", **part("direct"))
    job.then("parts", **part("follow-up"))


def respond(action, signup_id):
    if action == "export":
        return client.enqueue("exports", 12, type="export", unique="customer-12", group="customer-12").id
    # paste python.md from try:: except raftqueue.OutcomeUnknownError
    return ""


class Routes(BaseHTTPRequestHandler):
    def do_GET(self):
        _, name, action, signup_id = self.path.split("/")
        tenant.set(name)
        self.wfile.write(f"HTTP/1.0 200 OK\r\n\r\n{respond(action, signup_id)}".encode())


shop = Shop()
worker.handler("part")(lambda job: call(job.payload))
worker.handler("welcome")(lambda job: call("mail"))
threading.Thread(target=ThreadingHTTPServer(("127.0.0.1", int(os.environ["PORT"])), Routes).serve_forever).start()
worker.run()
