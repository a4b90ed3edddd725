import pytest
from app import app
from fastapi.testclient import TestClient
from tasks import worker


@pytest.fixture
def web(raftqueue_node):
    with TestClient(app) as web:
        yield web


def test_a_search_is_accepted_and_has_a_status_url(web, raftqueue_node):
    response = web.post("/searches", json={"below": 100})
    assert response.status_code == 202
    url = response.headers["Location"]
    assert response.json() == web.get(url).json() == {"url": url, "state": "ready", "percent": 0, "primes": None}

    raftqueue_node.drain(worker)

    assert web.get(url).json() == {"url": url, "state": "succeeded", "percent": 100, "primes": {"count": 25, "largest": 97}}


def test_other_jobs_are_not_visible(web, raftqueue_node):
    other = raftqueue_node.client.enqueue("payroll")
    assert [web.get(f"/searches/{job_id}").status_code for job_id in (other.id, "unknown", "%2e%2e")] == [404] * 3
