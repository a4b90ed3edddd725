import subprocess
from contextlib import suppress

import pytest
from django.db import connection, transaction
from shop.models import Order

from raftqueue.django import create_worker

# The worker and the relay have their own connections, so they see only committed rows.
pytestmark = pytest.mark.django_db(transaction=True)


def run_tasks(node):
    info = connection.connection.info
    database = f"postgres://{info.user}:{info.password}@{info.host}:{info.port}/{info.dbname}"
    subprocess.run(["raftqueue", "relay", database, "--drain", "--server", node.url], check=True)
    node.drain(create_worker())


def test_only_a_committed_order_gets_a_receipt(raftqueue_node, client, mailoutbox):
    with suppress(ConnectionError), transaction.atomic():
        assert client.post("/orders", {"email": "grace@example.org", "cents": 500}).status_code == 201
        raise ConnectionError("The transaction fails before it commits.")
    assert client.post("/orders", {"email": "ada@example.org", "cents": 1999}).status_code == 201

    run_tasks(raftqueue_node)

    assert [(mail.to, mail.body) for mail in mailoutbox] == [(["ada@example.org"], "You paid 19.99.")]
    assert [job.state for job in raftqueue_node.client.list_jobs("mail")] == ["succeeded"]


def test_a_report_has_a_status_url(raftqueue_node, client):
    Order.objects.bulk_create(Order(email="ada@example.org", cents=cents) for cents in (100, 250))
    response = client.post("/reports")
    assert response.status_code == 202
    assert client.get(response["Location"]).json() == {"status": "READY", "sales": None}

    raftqueue_node.drain(create_worker())

    assert client.get(response["Location"]).json() == {"status": "SUCCESSFUL", "sales": {"cents": 350}}
    assert client.get("/reports/unknown").status_code == 404
