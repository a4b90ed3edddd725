"""What middleware sees of a new job."""

from dataclasses import dataclass


@dataclass
class OutgoingJob:
    """A job that is being enqueued.

    Attributes:
        type: The job's type. Changing it has no effect on the job.
        headers: The headers with which the job is sent. If the call has an idempotency key, a repeated call must produce the
            same headers, except for `traceparent` and `tracestate`.
        deferred: Whether the job is only recorded now and is enqueued later, as a follow-up or child job is.
        id: The job's id, once the cluster has stored the job. It stays None if the job is deferred.
        unique_key: The unique key with which the job is sent, or None.
        group: The group with which the job is sent, or None.
    """

    type: str | None
    headers: dict[str, str]
    deferred: bool = False
    id: str | None = None
    unique_key: str | None = None
    group: str | None = None
