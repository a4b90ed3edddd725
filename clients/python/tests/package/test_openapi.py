"""Compares the client with the OpenAPI document. A new field of the API must be added to the client, or listed here.

test_client.py checks the fields of a new job.
"""

import json
import unittest
from datetime import UTC, datetime
from pathlib import Path
from unittest.mock import patch

from raftqueue import AsyncClient, Backoff, Unique, _models, _options, _transport
from raftqueue._management.models import parse_limit, parse_queue

DOCUMENT = Path(__file__).parents[4] / "src/RaftQueue.Server/OpenApi/v1.json"
SCHEMAS = json.loads(DOCUMENT.read_text(encoding="utf-8"))["components"]["schemas"]

# These fields of a job have no attribute. They are available in `Job.raw`.
RAW_JOB_FIELDS = """
    source limit limits version revision startedAt schedule origin movedTo attempts attributes dependents payloadHidden lease
    awaitMessage
"""


def resolve(schema):
    if "$ref" in schema:
        return resolve(SCHEMAS[schema["$ref"].split("/")[-1]])
    if "allOf" in schema:
        return {"properties": {name: field for part in schema["allOf"] for name, field in resolve(part)["properties"].items()}}
    return schema


def schema_at(path):
    """Returns the object schema for a name such as `Job` or `JobLog.logs`. A list stands for its items."""
    schema = {"properties": SCHEMAS}
    for name in path.split("."):
        schema = resolve(schema["properties"][name])
        schema = resolve(schema.get("items", schema))
    return schema


def fields_of(path):
    return set(schema_at(path)["properties"])


class Response(dict):
    """An object with every field of a schema, which records the fields that a parser has not read."""

    def __init__(self, schema):
        super().__init__({name: example(field) for name, field in schema["properties"].items()})
        self.unread = set(self)

    def __getitem__(self, name):
        self.unread.discard(name)
        return super().__getitem__(name)

    def get(self, name, default=None):
        self.unread.discard(name)
        return super().get(name, default)


def example(schema):
    schema = resolve(schema)
    if "properties" in schema:
        return Response(schema)
    if "items" in schema:
        return [example(schema["items"])]
    if schema.get("format") == "date-time":
        return "2100-01-01T00:00:00Z"
    return 1 if schema.get("type") == "integer" else "text"


class OpenApiTests(unittest.IsolatedAsyncioTestCase):
    def test_every_field_of_a_response_is_read_or_listed(self):
        def parse_job(job):
            _models.job_fields(job)
            del job["payloadBase64"]  # It takes precedence over the payload.
            _models.job_fields(job)

        def parse_problem(problem):
            problem["code"] = "overloaded"  # A code for which the client reads retryAfterMs.
            _transport._problem(503, problem)

        for path, parse, unread in [
            ("Job", parse_job, RAW_JOB_FIELDS),
            ("LeasedJob", parse_job, RAW_JOB_FIELDS),
            ("BatchResult.jobs", _models.parse_enqueued, ""),
            # The client does not expose whether a job still waits for a dependency.
            ("Dependency", _models.parse_dependency, "open"),
            ("JobLog", _models.parse_log, ""),
            ("JobLog.logs", lambda line: _models.parse_log({"logs": [line]}), ""),
            # These fields are available in `Schedule.raw`.
            ("Schedule", _models.parse_schedule, "job lastJob lastError payloadHidden"),
            ("Backfill", _models.parse_backfill, ""),
            ("Backfill.jobs", lambda job: _models.parse_backfill({"jobs": [job], "etag": ""}), ""),
            ("Limit", parse_limit, ""),
            # These fields are available in `Queue.raw`.
            ("Queue", parse_queue, "settings payloadHidden enqueuedTotal succeededTotal failedTotal"),
            # The status comes from HTTP. The type and the title only repeat the code.
            ("Problem", parse_problem, "status type title"),
            # The client does not expose the job that a single validation error refers to.
            ("Problem.errors", lambda error: parse_problem({"errors": [error]}), "jobId"),
        ]:
            with self.subTest(path):
                response = Response(schema_at(path))
                parse(response)
                self.assertEqual(set(unread.split()), response.unread)

    def test_every_field_of_the_nested_job_options_is_sent(self):
        job = _options.job_json(None, {"retry": Backoff("fixed", 1, 1, 0), "unique": Unique("key", "window", 1, "replace", 1)})
        self.assertEqual(fields_of("Retry"), set(job["retry"]))
        self.assertEqual(fields_of("Unique"), set(job["unique"]))

    def test_a_follow_up_has_only_the_fields_of_a_new_job_and_a_queue(self):
        self.assertEqual({"queue"}, fields_of("FollowUp") - fields_of("JobSpec"))

    async def test_every_field_of_a_schedule_is_sent(self):
        client, now = AsyncClient("http://127.0.0.1"), datetime.now(UTC)
        timing = {"cron": "@daily", "every": 1, "every_months": 1, "time_zone": "UTC", "start_at": now, "end_at": now}
        with patch.object(
            AsyncClient, "_request", return_value={**Response(schema_at("Schedule")), "payloadHidden": False}
        ) as request:
            schedule = await client.put_schedule("name", "queue", **timing, day_match="both", missed="all", overlap="skip")
            schedule.raw["job"] = {}
            await client.update_schedule(schedule)
        self.assertEqual([fields_of("ScheduleSpec")] * 2, [set(json.loads(call.args[2])) for call in request.call_args_list])

    async def test_every_field_of_a_backfill_is_sent(self):
        with patch.object(AsyncClient, "_request", return_value=Response(schema_at("Backfill"))) as request:
            await AsyncClient("http://127.0.0.1").backfill_schedule("name", datetime.now(UTC), datetime.now(UTC))
        self.assertEqual(fields_of("BackfillRequest"), set(json.loads(request.call_args.args[2])))

    def test_the_messages_of_the_worker_have_no_new_fields(self):
        """The worker handles these messages as plain dictionaries, so all their fields are listed."""
        for path, fields in {
            "LeaseRequest": "queues maxJobs leaseMs waitMs worker pullAheadMs prefetch finish orderedBatchTypes orderedBatchSize",
            "LeaseResult": "jobs results retryAfterMs",
            "LeasedJob.lease": "token fence expiresAt remainingMs timeoutMs blocksOthers acceptsPatches",
            "Ack": "token result logs then unlessCancelled",
            "Nack": "token error delayMs dead logs then thenOnlyIfDead "
            "resumeState resumePatch resumeBase resumeSequence progressed",
            "Extends.extends": "token leaseMs progress progressSequence logs "
            "resumeState resumePatch resumeBase resumeSequence progressed",
            "Releases.releases": "token reason started delayMs resumeState resumePatch resumeBase resumeSequence progressed "
            "then dependsOn onDependencyFailure awaitMessage",
            "Reschedule": "token delayMs runAt payload payloadBase64 contentType priority logs then readMessages",
            "NewLogLines": "at level message",
            "TokenResult": "token status code detail pointer retryAfterMs expiresAt remainingMs cancelRequested "
            "mayFinish then resumeSequence",
        }.items():
            with self.subTest(path):
                self.assertEqual(set(fields.split()), fields_of(path))
