"""The methods of `AsyncClient` that list jobs and manage queues and limits."""

from collections.abc import AsyncIterator, Sequence
from datetime import datetime
from typing import Literal, Unpack
from urllib.parse import urlencode

from .._models import Job, job_fields
from .._options import encode, timestamp, without_none
from .._transport import backoff_seconds, path_of
from .bulk import (
    Action,
    BulkFilter,
    ChangeFilter,
    CountFilter,
    DeletionFilter,
    JobCount,
    Operation,
    State,
    filter_json,
    filter_query,
    queue_filter_json,
)
from .messages import SentMessage, dump_payload
from .models import Limit, Queue, Rate, parse_limit, parse_queue
from .requests import Requests
from .settings import QueueSettings, rate_json, settings_patch, without_nulls


class Management(Requests):
    def list_jobs(
        self,
        queue: str | None = None,
        *,
        state: State | Sequence[State] | None = None,
        type: str | None = None,
        tags: Sequence[str] | None = None,
        group: str | None = None,
        unique_key: str | None = None,
        parent: str | None = None,
        tree: str | None = None,
        created_after: datetime | None = None,
        created_before: datetime | None = None,
        failed_after: datetime | None = None,
        failed_before: datetime | None = None,
        schedule: str | None = None,
        ids: Sequence[str] | None = None,
        worker: str | None = None,
        payload_contains: str | None = None,
        error_contains: str | None = None,
        holds_limit: str | None = None,
        retrying: bool | None = None,
        holds_group: Literal[True] | None = None,
        unread_messages: Literal[True] | None = None,
        order: Literal["oldest", "newest", "state"] | None = None,
    ) -> AsyncIterator[Job]:
        """Iterates over the jobs that match all of the arguments. Pages are read as needed, so this is not a snapshot.

        Args:
            state: A state, or a list of which any must match.
            tags: A job must have all of these.
            parent: The id of the job that created the jobs as its follow-ups, children or events.
            tree: The id of a job. Selects that job, the children of its waits at any depth, and the events that they created.
            failed_after, failed_before: Select dead and retrying jobs by the time of their last failure.
            schedule: The name of the schedule that created the jobs.
            ids: Up to 100 job ids, of which any must match.
            worker: The name of the worker that has, or last had, the job's lease.
            payload_contains, error_contains: A text to search for, ignoring the case of ASCII letters.
            holds_limit: The name of a limit of which the job holds a permit.
            retrying: Whether the job waits for another attempt after a failure.
            holds_group: True selects the dead jobs that their groups wait for.
            unread_messages: True selects the jobs that have succeeded with unread messages.
            order: `oldest` (the default) or `newest` by the time of the enqueue, or each `state`'s own order, such as ready
                jobs by priority and dead jobs with the most recent first. That is the fastest, but does not accept `tree`.
        """
        conditions = {
            "queue": queue,
            "state": state,
            "type": type,
            "tags": tags,
            "group": group,
            "unique_key": unique_key,
            "parent": parent,
            "tree": tree,
            "created_after": created_after,
            "created_before": created_before,
            "failed_after": failed_after,
            "failed_before": failed_before,
            "schedule": schedule,
            "ids": ids,
            "worker": worker,
            "payload_contains": payload_contains,
            "error_contains": error_contains,
            "holds_limit": holds_limit,
            "retrying": retrying,
            "holds_group": holds_group,
            "unread_messages": unread_messages,
            "order": order,
        }
        return self._list("jobs", lambda data: Job(**job_fields(data)), **filter_query(without_none(conditions)))

    async def count_jobs(
        self, queue: str | None = None, *, action: Action | None = None, **conditions: Unpack[CountFilter]
    ) -> JobCount:
        """Counts the jobs that match as in `list_jobs` or, with an `action`, those that `change_jobs` would select."""
        query = without_none({"queue": queue, "action": action}) | filter_query(conditions, CountFilter)
        count = 0
        while True:
            page = await self._request("GET", f"/v1/jobs/count?{urlencode(query, doseq=True)}")
            count += page["count"]
            if "next" not in page:
                return JobCount(count, datetime.fromisoformat(page["countedAt"]))
            query["cursor"] = page["next"]

    async def retry_job(self, job_id: str, *, messages: Literal["keep", "delete"] | None = None) -> Job:
        """Runs a dead, cancelled or succeeded job again, with all of its attempts.

        Raises `UniqueConflictError` if another job has taken its unique key, or a replacement of the job has started. Fails with
        the code `wrong_state` if the job is scheduled, ready or running. A succeeded job that has messages needs `messages`: with
        "keep", its handler receives them again.
        """
        body = None if messages is None else encode({"messages": messages})
        return Job(**job_fields(await self._request("POST", path_of("jobs", job_id) + "/retry", body)))

    async def cancel_tree(self, job_id: str) -> str:
        """Starts to cancel a job, the children of its waits at any depth, and their events. Returns the operation's id.

        Once `wait_for_operation` has returned, none of them is leased again. Follow-up jobs and shared events are not affected.
        """
        body = encode({"action": "cancel", "filter": {"tree": job_id}})
        return str((await self._request("POST", "/v1/jobs/bulk", body))["operation"])

    async def send(self, job_id: str, name: str, payload: object = None, *, key: str | None = None) -> SentMessage:
        """Stores a message for a job's handler to `receive`, now or later. It does not wait for the handler.

        Raises `NotFoundError` if the job does not exist. Fails with the code `wrong_state` if the job has succeeded or was
        cancelled, and with `payload_too_large` if it would hold more than 1,000 messages or 4 MiB.

        Args:
            payload: A JSON value, a dataclass or a model.
            key: Identifies the message, such as by a webhook's event id. Only the job's first message with a key is stored.
        """
        return await self._send_message(path_of("jobs", job_id), payload, name=name, key=key)

    async def send_by_unique_key(
        self, queue: str, unique_key: str, name: str, payload: object = None, *, key: str | None = None
    ) -> SentMessage:
        """Like `send`, to the job that holds a unique key or, if the key is free, to the newest job that had it."""
        return await self._send_message(path_of("queues", queue), payload, name=name, key=key, uniqueKey=unique_key)

    def list_queues(self) -> AsyncIterator[Queue]:
        """Iterates over all queues, in the order of their names."""
        return self._list("queues", parse_queue)

    async def get_queue(self, name: str) -> Queue:
        """Returns a queue. Raises `NotFoundError` if it does not exist."""
        return parse_queue(await self._request("GET", path_of("queues", name)))

    async def put_queue(self, name: str, **settings: Unpack[QueueSettings]) -> Queue:
        """Creates a queue or replaces its settings. The settings that are omitted return to their defaults."""
        return parse_queue(await self._request("PUT", path_of("queues", name), encode(without_nulls(settings_patch(settings)))))

    async def update_queue(self, name: str, **settings: Unpack[QueueSettings]) -> Queue:
        """Changes only these settings, and resets those that are None. `defaults` and its `headers` are merged by key."""
        return parse_queue(await self._request("PATCH", path_of("queues", name), encode(settings_patch(settings))))

    async def pause_queue(self, name: str) -> Queue:
        """Stops a queue's jobs from starting. Running jobs continue, and enqueues succeed. Creates the queue if necessary."""
        return parse_queue(await self._request("POST", path_of("queues", name) + "/pause"))

    async def resume_queue(self, name: str) -> Queue:
        """Resumes a paused queue. Raises `NotFoundError` if it does not exist."""
        return parse_queue(await self._request("POST", path_of("queues", name) + "/resume"))

    async def delete_queue(self, name: str, *, force: bool = False) -> None:
        """Deletes a queue and its jobs, if it exists. Without `force`, fails if the queue has unfinished jobs."""
        await self._delete(path_of("queues", name) + ("?force=true" if force else ""), "queue_not_found")

    async def purge_queue(self, name: str) -> str:
        """Starts to delete all jobs of a queue that are not running, and returns the operation's id. The settings are kept."""
        return str((await self._request("POST", path_of("queues", name) + "/purge"))["operation"])

    async def redrive_queue(self, name: str) -> str:
        """Starts to retry a queue's dead jobs, except those that moved to a dead letter queue. Returns the operation's id."""
        return str((await self._request("POST", path_of("queues", name) + "/redrive"))["operation"])

    async def retry_now(self, queue: str, **conditions: Unpack[BulkFilter]) -> str:
        """Starts to end the backoff of a queue's jobs that match as in `list_jobs`, and returns the operation's id.

        The jobs keep their failures. Jobs that wait for their own delay or a sleep are not affected.
        """
        body = encode({"action": "retry", "filter": {**queue_filter_json(queue, conditions, BulkFilter), "retrying": True}})
        return str((await self._request("POST", "/v1/jobs/bulk", body))["operation"])

    async def delete_jobs(self, queue: str, **conditions: Unpack[DeletionFilter]) -> str:
        """Starts to delete a queue's finished jobs that match as in `list_jobs`, and returns the operation's id."""
        body = encode({"action": "delete", "filter": queue_filter_json(queue, conditions, DeletionFilter)})
        return str((await self._request("POST", "/v1/jobs/bulk", body))["operation"])

    async def change_jobs(
        self,
        action: Action,
        queue: str,
        *,
        to: str | None = None,
        counted_at: datetime | None = None,
        **conditions: Unpack[ChangeFilter],
    ) -> str:
        """Starts to cancel, retry, delete or move a queue's jobs that match as in `list_jobs`. Returns the operation's id.

        A retry selects only dead jobs, unless `state`, `ids` or `retrying` asks for others. `failed_after`, `failed_before` and
        `schedule` need cluster version 5. The action `return` moves dead letters back to the queues in which they died.

        Args:
            to: The destination queue of a move.
            counted_at: From `count_jobs`. Leaves out the jobs that were created later and, from cluster version 5, those that
                have failed since.
        """
        body = {
            "action": action,
            "filter": filter_json({"queue": queue}) | filter_json(conditions, ChangeFilter),
            "to": to,
            "countedAt": counted_at and timestamp(counted_at),
        }
        return str((await self._request("POST", "/v1/jobs/bulk", encode(without_none(body))))["operation"])

    async def wait_for_operation(self, operation_id: str) -> Operation:
        """Waits until a bulk operation, such as a purge, is done."""
        polls = 0
        while (data := await self._request("GET", path_of("operations", operation_id)))["state"] != "done":
            await self._pause(backoff_seconds(polls))
            polls += 1
        return Operation(data["matched"], data["changed"], data["skipped"], data.get("skippedBy", {}))

    def list_limits(self) -> AsyncIterator[Limit]:
        """Iterates over all named limits, in the order of their names."""
        return self._list("limits", parse_limit)

    async def get_limit(self, name: str) -> Limit:
        """Returns a named limit. Raises `NotFoundError` if it does not exist."""
        return parse_limit(await self._request("GET", path_of("limits", name)))

    async def put_limit(
        self,
        name: str,
        *,
        concurrency: int | None = None,
        rate: Rate | None = None,
        scope: Literal["shard", "cluster"] | None = None,
    ) -> Limit:
        """Creates or replaces the limit for the jobs that have this name in their `limits`, in any queue.

        Args:
            name: If it ends in `*`, each name with that prefix gets a limit of its own.
            concurrency: The maximum number of jobs that run at once.
            rate: How many jobs may start in a period.
            scope: Whether the limit applies to the whole `cluster` (the default), or to each `shard` separately.
        """
        spec = without_nulls({"concurrency": concurrency, "rate": rate and rate_json(rate), "scope": scope})
        return parse_limit(await self._request("PUT", path_of("limits", name), encode(spec)))

    async def delete_limit(self, name: str) -> None:
        """Deletes a named limit if it exists."""
        await self._delete(path_of("limits", name), "not_found")

    async def _send_message(self, path: str, payload: object, **fields: object) -> SentMessage:
        # A webhook's raw body would arrive as Base64 text, which no receive of the parsed type can read.
        if isinstance(payload, bytes):
            raise TypeError("A message's payload cannot be bytes. Pass json.loads(payload), or decode it to text.")
        data = await self._request("POST", path + "/messages", encode(without_none({"payload": dump_payload(payload), **fields})))
        return SentMessage(data["job"], data["index"], data.get("duplicate", False))
