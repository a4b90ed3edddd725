"""Responds with whether a request was signed with WEBHOOK_SECRET, and with its header X-Tenant.

Usage: endpoint.py PORT CERTIFICATE KEY. Serves HTTP on the port, and HTTPS on the next one.
"""

import base64
import hmac
import json
import os
import ssl
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

KEY = base64.b64decode(os.environ["WEBHOOK_SECRET"].removeprefix("whsec_"))


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        content = f"{self.headers['webhook-id']}.{self.headers['webhook-timestamp']}.".encode()
        content += self.rfile.read(int(self.headers["Content-Length"]))
        signature = "v1," + base64.b64encode(hmac.digest(KEY, content, "sha256")).decode()
        verdict = "signed" if self.headers["webhook-signature"] == signature else "unsigned"
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        body = json.dumps(" ".join([verdict, *self.headers.get_all("X-Tenant", [])])).encode()
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


plain, secure = (ThreadingHTTPServer(("127.0.0.1", int(sys.argv[1]) + offset), Handler) for offset in (0, 1))
context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain(*sys.argv[2:])
secure.socket = context.wrap_socket(secure.socket, server_side=True)
threading.Thread(target=secure.serve_forever, daemon=True).start()
plain.serve_forever()
