"""The web application. Run it with `uvicorn app:app`."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass

from fastapi import FastAPI, HTTPException, Request, Response
from pydantic import BaseModel, Field
from tasks import Primes, find_primes

import raftqueue

client = raftqueue.AsyncClient()


@asynccontextmanager
async def lifespan(app: FastAPI) -> AsyncIterator[None]:
    async with client:
        yield


app = FastAPI(lifespan=lifespan)


class Search(BaseModel):
    below: int = Field(ge=3, le=10_000_000)


@dataclass
class Status:
    url: str
    state: str
    percent: int = 0
    primes: Primes | None = None


@app.post("/searches", status_code=202)
async def start_search(search: Search, request: Request, response: Response) -> Status:
    job = await client.enqueue(find_primes.bind(search.below))
    url = response.headers["Location"] = str(request.url_for("get_search", job_id=job.id))
    return Status(url=url, state=job.state)


@app.get("/searches/{job_id}")
async def get_search(job_id: str, request: Request) -> Status:
    try:
        job = await client.get_job(job_id)
    except (raftqueue.NotFoundError, ValueError):  # The client rejects ids such as "..".
        raise HTTPException(404) from None
    if (job.queue, job.type) != (find_primes.queue, find_primes.type):  # The id could belong to any job of the cluster.
        raise HTTPException(404)
    primes = find_primes.parse_result(job.result) if job.state == "succeeded" else None
    return Status(url=str(request.url), state=job.state, percent=job.progress or 0, primes=primes)
