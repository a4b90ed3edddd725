"""The test cluster's DNS server. It resolves SERVICE.NAMESPACE.svc.cluster.local and the names of a headless service's pods from
the API server's current objects. Like a real cluster's DNS, it omits the endpoints that are not marked as ready.

Usage: dns.py ADDRESS API-SERVER CA-FILE TOKEN
"""

import json
import socket
import socketserver
import ssl
import struct
import sys
import urllib.request

address, server, ca_file, token = sys.argv[1:]
context = ssl.create_default_context(cafile=ca_file)


def items(path):
    request = urllib.request.Request(server + path, headers={"Authorization": f"Bearer {token}"})
    with urllib.request.urlopen(request, context=context) as response:
        return json.load(response)["items"]


def resolve(labels):
    match labels:
        case [service, namespace, "svc", "cluster", "local"]:
            found = items(f"/api/v1/namespaces/{namespace}/services?fieldSelector=metadata.name={service}")
            return [each["spec"]["clusterIP"] for each in found if each["spec"]["clusterIP"] != "None"]
        case [pod, service, namespace, "svc", "cluster", "local"]:
            path = f"/apis/discovery.k8s.io/v1/namespaces/{namespace}/endpointslices"
            return [
                endpoint["addresses"][0]
                for each in items(f"{path}?labelSelector=kubernetes.io/service-name={service}")
                for endpoint in each["endpoints"] or []
                if endpoint.get("hostname") == pod and endpoint["conditions"]["ready"]
            ]
    return []


class Handler(socketserver.BaseRequestHandler):
    def handle(self):
        query, connection = self.request
        labels, end = [], 12
        while query[end]:
            labels.append(query[end + 1 : end + 1 + query[end]].decode())
            end += 1 + query[end]
        addresses = resolve(labels)
        flags = 0x8580 if addresses else 0x8583  # NXDOMAIN
        answers = addresses if query[end + 1 : end + 3] == b"\0\1" else []  # only A records exist
        reply = query[:2] + struct.pack("!5H", flags, 1, len(answers), 0, 0) + query[12 : end + 5]
        for answer in answers:
            reply += struct.pack("!3HIH", 0xC00C, 1, 1, 0, 4) + socket.inet_aton(answer)
        connection.sendto(reply, self.client_address)


socketserver.ThreadingUDPServer((address, 53), Handler).serve_forever()
