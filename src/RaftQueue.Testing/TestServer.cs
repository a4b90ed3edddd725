using System.Collections.Immutable;
using System.Net;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;
using RaftQueue.Client;

namespace RaftQueue.Testing;

/// <summary>
/// Serves a client's requests from memory, with the same rules for due times, retries and unique keys as a cluster.
/// </summary>
internal sealed class TestServer(TimeProvider time) : HttpMessageHandler
{
    private const int DefaultMaxAttempts = 25;
    private static readonly TimeSpan DefaultRetryBase = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan DefaultRetryMax = TimeSpan.FromHours(1);

    private readonly Lock _lock = new();
    private readonly List<Entry> _entries = [];
    private readonly Dictionary<string, NewSchedule> _schedules = new(StringComparer.Ordinal);

    private sealed class Entry(Job job, NewJob requested)
    {
        private Job _job = job;

        public Job Job
        {
            get => Run is null ? _job : _job with { Progress = Run.Progress };
            set => _job = value;
        }

        /// <summary>Gets or sets the job's current attempt, or null if its handler is not running.</summary>
        public JobRun? Run { get; set; }

        /// <summary>
        /// Gets or sets whether the job has started and not finished, which blocks the other jobs in its group.
        /// </summary>
        public bool HoldsGroup { get; set; }

        public NewJob Requested => requested;

        public IReadOnlyList<Entry> DependsOn { get; init; } = [];
    }

    public IReadOnlyList<Job> Jobs
    {
        get
        {
            lock (_lock)
                return [.. _entries.Select(entry => entry.Job)];
        }
    }

    public IReadOnlyDictionary<string, NewSchedule> Schedules
    {
        get
        {
            lock (_lock)
                return _schedules.ToImmutableDictionary(StringComparer.Ordinal);
        }
    }

    /// <summary>Leases the next due job, by priority and then by due time. Returns null if there is none.</summary>
    public JobRun? Lease()
    {
        DateTimeOffset now = time.GetUtcNow();
        lock (_lock)
        {
            Entry? next = _entries
                .Where(entry => entry.Job.State is JobState.Ready or JobState.Scheduled && entry.Job.RunAt <= now)
                .Where(entry =>
                    entry.HoldsGroup || !_entries.Exists(other => other.HoldsGroup && GroupOf(other) == GroupOf(entry))
                )
                .OrderBy(entry => entry.Job.RunAt)
                .DistinctBy(GroupOf)
                .OrderByDescending(entry => entry.Job.Priority)
                .FirstOrDefault();
            if (next is null)
                return null;
            next.HoldsGroup = true;
            int attempt = next.Job.Attempt + 1;
            next.Job = next.Job with
            {
                State = JobState.Leased,
                Attempt = attempt,
                StartedAt = now,
                Lease = new LeaseInfo { Token = next.Job.Id, Fence = (next.Job.Lease?.Fence ?? 0) + 1 },
            };
            return next.Run = new JobRun(next.Job, next.Job.Id);
        }
    }

    /// <summary>
    /// Applies a handler's outcome to its job, enqueues the follow-up jobs and returns null. If a follow-up job is rejected,
    /// changes nothing and returns the error code.
    /// </summary>
    public string? TryFinish(JobRun run, JobOutcome outcome)
    {
        DateTimeOffset now = time.GetUtcNow();
        lock (_lock)
        {
            Entry entry = _entries.Single(entry => entry.Job.Id == run.Job.Id);
            IEnumerable<NewJob> rejecting = outcome.FollowUps?.Where(next => next.Unique?.OnConflict == UniqueConflict.Reject)
                ?? [];
            if (rejecting.Any(next => IsHeldByAnother(next, entry.Job, outcome)))
                return "unique_conflict";
            if (outcome.FollowUps?.Any(next => !AreDependenciesKnown(next)) == true)
                return "job_not_found";
            entry.Run = null;
            entry.HoldsGroup = outcome is not JobOutcome.Repeat;
            Job job = entry.Job;
            entry.Job = outcome switch
            {
                JobOutcome.Success success => job with { State = JobState.Succeeded, FinishedAt = now, Result = success.Result },
                JobOutcome.Return back => job with
                {
                    State = JobState.Scheduled,
                    Attempt = job.Attempt - 1,
                    RunAt = now + (back.Delay ?? TimeSpan.Zero),
                },
                JobOutcome.Repeat again => job with
                {
                    State = JobState.Scheduled,
                    Attempt = 0,
                    Runs = job.Runs + 1,
                    RunAt = now + again.Delay,
                    Payload = again.Payload ?? job.Payload,
                },
                JobOutcome.Failure failure when failure.Final || job.Attempt >= job.MaxAttempts => job with
                {
                    State = JobState.Dead,
                    FinishedAt = now,
                    Error = failure.Error,
                },
                JobOutcome.Failure failure => job with
                {
                    State = JobState.Scheduled,
                    Error = failure.Error,
                    RunAt = now + (failure.Delay ?? Backoff(entry.Requested.Retry, job.Attempt)),
                },
                _ => throw new InvalidOperationException($"Unknown outcome: {outcome}."),
            };
            if (entry.Job.IsFinished)
                entry.HoldsGroup = false;
            foreach (NewJob next in outcome.FollowUps ?? [])
            {
                if (Holder(next.Queue!, next.Unique) is null)
                    Add(next.Queue!, next);
            }

            // A job is always enqueued after its dependencies, so a single pass also propagates failures transitively.
            foreach (Entry waiting in _entries.Where(entry => entry.Job.State == JobState.Blocked))
                EvaluateDependencies(waiting);
        }

        return null;
    }

    /// <summary>Unblocks a job when all its dependencies have finished, or fails it when one of them has failed.</summary>
    private void EvaluateDependencies(Entry entry)
    {
        DateTimeOffset now = time.GetUtcNow();
        Job[] others = [.. entry.DependsOn.Select(other => other.Job)];
        Job job = entry.Job with
        {
            Dependencies =
            [
                .. others.Select(other => new JobDependency(other.Id, other.Result)
                {
                    State = other.State,
                    IsPending = !other.IsFinished,
                }),
            ],
        };
        Job? failed =
            entry.Requested.OnDependencyFailure == DependencyFailureBehavior.Run
                ? null
                : others.FirstOrDefault(other => other.State is JobState.Dead or JobState.Cancelled);
        entry.Job =
            failed is not null ? job with { State = failed.State, Reason = "dependency", FinishedAt = now }
            : others.All(other => other.IsFinished)
                ? job with
                {
                    State = job.RunAt > now ? JobState.Scheduled : JobState.Ready,
                    Reason = null,
                }
            : job with { State = JobState.Blocked, Reason = "dependency" };
    }

    private bool AreDependenciesKnown(NewJob job) =>
        job.DependsOn?.All(id => _entries.Exists(entry => entry.Job.Id == id)) != false;

    /// <summary>
    /// Returns whether another job holds the unique key of the follow-up job <c>next</c>. The finishing job itself does not count
    /// if it succeeded, because that releases its key.
    /// </summary>
    private bool IsHeldByAnother(NewJob next, Job job, JobOutcome outcome) =>
        Holder(next.Queue!, next.Unique) is { } holder && !(outcome is JobOutcome.Success && holder.Id == job.Id);

    /// <summary>Returns the job's group key. A job without a group forms a group of its own.</summary>
    private static (string Queue, string Group, string? Job) GroupOf(Entry entry) =>
        (entry.Job.Queue, entry.Job.Group ?? "", entry.Job.Group is null ? entry.Job.Id : null);

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        string[] path = [.. request.RequestUri!.AbsolutePath.Trim('/').Split('/').Select(Uri.UnescapeDataString)];
        byte[] body = request.Content is null
            ? []
            : await request.Content.ReadAsByteArrayAsync(cancellationToken).ConfigureAwait(false);
        lock (_lock)
        {
            return (request.Method.Method, path) switch
            {
                ("POST", ["v1", "queues", var queue, "jobs"]) => Enqueue(queue, body),
                ("GET", ["v1", "jobs", var id]) => _entries.Find(entry => entry.Job.Id == id) is { } found
                    ? Json(HttpStatusCode.OK, found.Job, ClientJson.Relaxed.Job)
                    : Problem(HttpStatusCode.NotFound, "job_not_found"),
                ("PUT", ["v1", "schedules", var name]) => PutSchedule(
                    name,
                    JsonSerializer.Deserialize(body, ClientJson.Default.NewSchedule)!
                ),
                ("POST", ["v1", "schedules", var name, "run"]) => _schedules.TryGetValue(name, out NewSchedule? schedule)
                    ? Json(
                        HttpStatusCode.Created,
                        ToEnqueuedJob(Add(schedule.Queue, schedule.Job ?? new NewJob(), name).Job),
                        ClientJson.Relaxed.EnqueuedJob
                    )
                    : Problem(HttpStatusCode.NotFound, "schedule_not_found"),
                _ => throw new NotSupportedException(
                    $"The test queue does not support {request.Method} {request.RequestUri.AbsolutePath}. "
                        + $"It can only enqueue and read jobs, and create and run schedules."
                ),
            };
        }
    }

    /// <summary>Enqueues the jobs of a request atomically, as a cluster does.</summary>
    private HttpResponseMessage Enqueue(string queue, byte[] body)
    {
        bool isBatch = JsonDocument
            .Parse(body, new JsonDocumentOptions { MaxDepth = ClientJson.MaxDepth })
            .RootElement.TryGetProperty("jobs", out _);
        IReadOnlyList<NewJob> jobs = isBatch
            ? JsonSerializer.Deserialize(body, ClientJson.Default.EnqueueBatchRequest)!.Jobs
            : [JsonSerializer.Deserialize(body, ClientJson.Default.NewJob)!];
        int before = _entries.Count;
        var results = new List<EnqueuedJob>();
        var named = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (NewJob requested in jobs)
        {
            NewJob job = requested with
            {
                DependsOn = requested.DependsOn?.Select(id => named.GetValueOrDefault(id, id)).ToArray(),
            };
            Job? holder = Holder(queue, job.Unique);
            string? refusal =
                holder is null ? (AreDependenciesKnown(job) ? null : "job_not_found")
                : job.Unique!.OnConflict == UniqueConflict.Reject ? "unique_conflict"
                : null;
            if (refusal is not null)
            {
                _entries.RemoveRange(before, _entries.Count - before);
                return Problem(holder is null ? HttpStatusCode.NotFound : HttpStatusCode.Conflict, refusal);
            }

            results.Add(holder is null ? ToEnqueuedJob(Add(queue, job).Job) : ToEnqueuedJob(holder) with { Duplicate = true });
            if (job.Ref is not null)
                named["#" + job.Ref] = results[^1].Id;
        }

        return isBatch
            ? Json(HttpStatusCode.Created, new EnqueueBatchReply(results), ClientJson.Relaxed.EnqueueBatchReply)
            : Json(HttpStatusCode.Created, results[0], ClientJson.Relaxed.EnqueuedJob);
    }

    private HttpResponseMessage PutSchedule(string name, NewSchedule schedule)
    {
        if (schedule.Job is { DependsOn: not null } or { OnDependencyFailure: not null })
            return Problem(HttpStatusCode.BadRequest, "invalid_request");
        _schedules[name] = schedule;
        return Json(
            HttpStatusCode.OK,
            new ScheduleInfo
            {
                Name = name,
                Queue = schedule.Queue,
                Cron = schedule.Cron,
                Every = schedule.Every,
            },
            ClientJson.Relaxed.ScheduleInfo
        );
    }

    private static EnqueuedJob ToEnqueuedJob(Job job) => new() { Id = job.Id, State = job.State };

    private Job? Holder(string queue, UniqueOptions? unique)
    {
        if (unique is null)
            return null;
        if (unique.Until is not (null or UniqueUntil.Finished) || unique.OnConflict == UniqueConflict.Replace)
            throw new NotSupportedException(
                "The test queue only supports unique keys that are held until the job finishes, "
                    + "and that return or reject duplicates."
            );
        return _entries
            .Find(entry => entry.Job.Queue == queue && entry.Job.UniqueKey == unique.Key && !entry.Job.IsFinished)
            ?.Job;
    }

    private Entry Add(string queue, NewJob requested, string? schedule = null)
    {
        DateTimeOffset now = time.GetUtcNow();
        DateTimeOffset due = requested.RunAt ?? now + (requested.Delay ?? TimeSpan.Zero);

        // NewJob and Job use the same JSON field names, so convert through JSON. The payload is copied separately to keep it
        // unchanged.
        JsonObject json = JsonSerializer
            .SerializeToNode(requested with { Payload = null }, ClientJson.Default.NewJob)!
            .AsObject();
        json["id"] = $"test-{_entries.Count + 1}";
        json["queue"] = queue;
        var entry = new Entry(
            json.Deserialize(ClientJson.Default.Job)! with
            {
                State = due > now ? JobState.Scheduled : JobState.Ready,
                MaxAttempts = requested.MaxAttempts ?? DefaultMaxAttempts,
                CreatedAt = now,
                RunAt = due,
                UniqueKey = requested.Unique?.Key,
                Payload = requested.Payload,
                Schedule = schedule,
            },
            requested
        )
        {
            DependsOn = [.. (requested.DependsOn ?? []).Select(id => _entries.First(entry => entry.Job.Id == id))],
        };
        if (entry.DependsOn.Count > 0)
            EvaluateDependencies(entry);
        _entries.Add(entry);
        return entry;
    }

    /// <summary>Returns the backoff without jitter, so that a test knows when the next attempt is due.</summary>
    private static TimeSpan Backoff(RetryOptions? retry, int attempt)
    {
        TimeSpan first = retry?.Base ?? DefaultRetryBase;
        TimeSpan max = retry?.Max ?? DefaultRetryMax;
        double factor = retry?.Backoff switch
        {
            Client.Backoff.Fixed => 1,
            Client.Backoff.Linear => attempt,
            _ => Math.Pow(2, attempt - 1),
        };
        return first * factor < max ? first * factor : max;
    }

    private static HttpResponseMessage Json<T>(HttpStatusCode status, T value, JsonTypeInfo<T> type) =>
        new(status) { Content = new StringContent(JsonSerializer.Serialize(value, type), Encoding.UTF8, "application/json") };

    private static HttpResponseMessage Problem(HttpStatusCode status, string code) =>
        Json(status, new Problem { Code = code, Title = code }, ClientJson.Default.Problem);
}
