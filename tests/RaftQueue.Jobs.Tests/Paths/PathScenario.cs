using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Commands;
using RaftQueue.Jobs.Tests.Bulk;
using RaftQueue.Jobs.Tests.Support;

namespace RaftQueue.Jobs.Tests.Paths;

/// <summary>
/// Tests one cell of the table "Job properties on each path" in docs/reference/jobs/paths.md. It passes a job with one property
/// through one path (such as a retry, a follow-up or a restore), then observes whether the property still applies.
/// </summary>
/// <param name="property">A column of the table.</param>
/// <param name="otherShard">The shard of the dependency, and of the queue that a follow-up or a copy comes from.</param>
internal sealed class PathScenario(string property, int otherShard) : IDisposable
{
    private const long HourMs = 3_600_000;
    private const long TimeoutMs = 5_000;

    private readonly TwoShards _cluster = new();
    private readonly string _queue = BulkShard.QueueOf(0, "jobs");
    private readonly string _source = BulkShard.QueueOf(otherShard, "source");
    private readonly string _dependencies = BulkShard.QueueOf(otherShard, "dependencies");
    private JobId _dependency;

    /// <summary>
    /// Runs the scenario and returns its outcome (<c>yes</c>, <c>no</c>, <c>stays</c> or <c>rejected</c>), which must match the
    /// corresponding cell of the table in docs/reference/jobs/paths.md.
    /// </summary>
    public string Observe(string path)
    {
        if (FollowPath(path, JobWithProperty()) is not { } job)
            return "rejected";
        string queue = _cluster.Read(job).Queue;
        return !IsInForce(job, queue) ? "no"
            : queue == _queue ? "yes"
            : "stays";
    }

    public void Dispose() => _cluster.Dispose();

    private PlainJob JobWithProperty() =>
        property switch
        {
            "dependency" => new PlainJob { DependsOn = [NewDependency()] },
            "group" => new PlainJob { Group = "g" },
            "fairness" => JobOfLargeGroup(),
            "fairness without order" => new PlainJob { UnorderedGroup = "g" },
            "unique key" => new PlainJob { Key = "k" },
            "limit" => new PlainJob { Limits = ["stripe"] },
            "expiry" => new PlainJob { ExpireAfterMs = HourMs },
            "due time" => new PlainJob { DelayMs = HourMs },
            "timeout" => new PlainJob { TimeoutMs = TimeoutMs },
            _ => throw new ArgumentException($"The table has an unknown column: {property}"),
        };

    private PlainJob JobOfLargeGroup()
    {
        var settings = new SettingsPatch { Limits = [("groupConcurrency", (long)JobLimits.MaxGroupConcurrency)] };
        _cluster.Run(_queue, CommandType.PutQueue, Bodies.PutQueue(_queue, replaceAll: false, settings.Write));
        return new PlainJob { Group = "g" };
    }

    private Dependency NewDependency()
    {
        _dependency = _cluster.Enqueue(_dependencies, new PlainJob { MaxAttempts = 1 });
        return new Dependency
        {
            Sequence = _dependency.Sequence,
            Slot = _dependency.Slot,
            Shard = _dependency.Shard.Value,
        };
    }

    /// <summary>
    /// Passes the job through the operation that <c>path</c> names, such as a retry or a replacement. Returns the job that is
    /// left to run afterwards, or null if the operation rejects the job.
    /// </summary>
    private JobId? FollowPath(string path, PlainJob job) =>
        path switch
        {
            "enqueue, outbox, import" => _cluster.Enqueue(_queue, job),
            "`then`" => FollowUp(job),
            "schedule fire" => Fire(job),
            "`replace`: the holder's" => Replace(job, new PlainJob()),
            "`replace`: the newcomer's" => Replace(new PlainJob(), job),
            "PATCH of payload or priority" => Then(_cluster.Enqueue(_queue, job), CommandType.Change, id =>
                Bodies.Change(id, ChangedFields.Payload | ChangedFields.Priority, new PlainJob { Payload = "2", Priority = 5 })
            ),
            "retry" => Then(Dead(_queue, job), CommandType.Retry, id => Bodies.CancelOrRetry(id)),
            "forced cancel, then retry" => Then(ForceCancelled(job), CommandType.Retry, id => Bodies.CancelOrRetry(id)),
            "bulk retry" => Then(Dead(_queue, job), CommandType.Bulk, _ =>
                Bodies.Bulk(BulkAction.Retry, new ModelFilter { Queue = _queue })
            ),
            "redrive" => Then(Dead(_queue, job), CommandType.Redrive, _ => Bodies.Operation(_queue)),
            "move" => Move(job),
            "dead-lettering" => DeadLetter(job),
            "late token" => LateToken(job),
            "restore" => Restore(job),
            _ => throw new ArgumentException($"The table has an unknown row: {path}"),
        };

    private JobId Then(JobId job, CommandType type, Func<JobId, byte[]> body)
    {
        Assert.StartsWith("Ok", _cluster.Run(_queue, type, body(job)), StringComparison.Ordinal);
        Assert.False(_cluster.Read(job).State.IsFinished());
        return job;
    }

    private JobId FollowUp(PlainJob job)
    {
        _cluster.Enqueue(_source, new PlainJob());
        _cluster.Run(_source, CommandType.Ack, Bodies.Ack(_cluster.Lease(_source), followUps: [new ModelFollowUp(_queue, job)]));
        return _cluster.LastCreated;
    }

    private JobId? Fire(PlainJob job)
    {
        var schedule = new PlainSchedule
        {
            EveryMs = 100 * HourMs,
            Queue = _queue,
            Job = job,
        };
        if (
            !_cluster
                .Run(_queue, CommandType.PutSchedule, Bodies.PutSchedule("s", schedule))
                .StartsWith("Ok", StringComparison.Ordinal)
        )
            return null;
        _cluster.Run(_queue, CommandType.RunSchedule, Bodies.Schedule("s"));
        return _cluster.LastCreated;
    }

    private JobId Replace(PlainJob holder, PlainJob newcomer)
    {
        JobId id = _cluster.Enqueue(_queue, holder with { Key = "k" });
        _cluster.Enqueue(_queue, newcomer with { Key = "k", OnConflict = ConflictChoice.Replace, Payload = "2" });
        Assert.Equal("2", _cluster.Read(id).Payload);
        return id;
    }

    /// <summary>
    /// Enqueues the job and makes it die: by failing its dependency if it has one, and otherwise by leasing and nacking it.
    /// </summary>
    private JobId Dead(string queue, PlainJob job)
    {
        JobId id = _cluster.Enqueue(queue, job);
        string failing = job.DependsOn.Count > 0 ? _dependencies : queue;
        _cluster.Run(failing, CommandType.Nack, Bodies.Nack(_cluster.Lease(failing, pullAheadMs: HourMs), dead: true));
        Assert.True(_cluster.Read(id).State.IsFinished());
        return id;
    }

    /// <summary>Enqueues the job and ends its lease by force or, if it has a dependency, that dependency's lease.</summary>
    private JobId ForceCancelled(PlainJob job)
    {
        JobId id = _cluster.Enqueue(_queue, job);
        (string queue, JobId leased) = job.DependsOn.Count > 0 ? (_dependencies, _dependency) : (_queue, id);
        List<LeaseToken> tokens = _cluster.Lease(queue, pullAheadMs: HourMs);
        _cluster.Run(queue, CommandType.Cancel, Bodies.ForceCancel(leased));
        Assert.EndsWith("LeaseLost", _cluster.Run(queue, CommandType.Ack, Bodies.Ack(tokens)), StringComparison.Ordinal);
        Assert.Equal(JobState.Cancelled, _cluster.Read(id).State);
        return id;
    }

    private JobId Move(PlainJob job)
    {
        _cluster.Enqueue(_source, job);
        _cluster.Run(_source, CommandType.Bulk, Bodies.Bulk(BulkAction.Move, new ModelFilter { Queue = _source }, to: _queue));
        return _cluster.LastCreated;
    }

    private JobId DeadLetter(PlainJob job)
    {
        var settings = new SettingsPatch { Limits = [("deadLetterQueue", _queue)] };
        _cluster.Run(_source, CommandType.PutQueue, Bodies.PutQueue(_source, replaceAll: false, settings.Write));
        Dead(_source, job);
        return _cluster.LastCreated;
    }

    /// <summary>
    /// Leases the job, lets the lease expire, and then releases the job with the expired token. A job with a dependency cannot be
    /// leased, so in that case the dependency is leased instead, and acked after its lease has expired.
    /// </summary>
    private JobId LateToken(PlainJob job)
    {
        JobId id = _cluster.Enqueue(_queue, job);
        string queue = job.DependsOn.Count > 0 ? _dependencies : _queue;
        List<LeaseToken> tokens = _cluster.Lease(queue, leaseMs: 100, pullAheadMs: HourMs);
        _cluster.Advance(100);
        if (job.DependsOn.Count > 0)
            Assert.Equal(JobState.Dead, _cluster.Read(id).State);
        string result =
            job.DependsOn.Count > 0
                ? _cluster.Run(queue, CommandType.Ack, Bodies.Ack(tokens))
                : _cluster.Run(queue, CommandType.Release, Bodies.Release(tokens));
        Assert.EndsWith("\n  Ok", result, StringComparison.Ordinal);
        return id;
    }

    private JobId Restore(PlainJob job)
    {
        JobId id = _cluster.Enqueue(_queue, job);
        _cluster.Restore();
        return id;
    }

    private bool IsInForce(JobId job, string queue)
    {
        switch (property)
        {
            case "dependency" when _cluster.Read(_dependency).State == JobState.Succeeded:
                return _cluster.Lease(queue) is [var revived] && revived.Job.Sequence == job.Sequence;
            case "dependency":
                return RunsOnlyAfter(job, queue, () =>
                {
                    _cluster.Run(queue, CommandType.Retry, Bodies.CancelOrRetry(job));
                    Assert.Empty(_cluster.Lease(queue));
                    _cluster.Run(_dependencies, CommandType.Retry, Bodies.CancelOrRetry(_dependency));
                    _cluster.Run(_dependencies, CommandType.Ack, Bodies.Ack(_cluster.Lease(_dependencies)));
                });
            case "group":
                _cluster.Enqueue(queue, new PlainJob { Group = "g" });
                return _cluster.Lease(queue) is [var only] && only.Job.Sequence == job.Sequence;
            case "fairness" or "fairness without order":
                return TakesTurns(job, queue);
            case "unique key":
                return _cluster.Enqueue(queue, new PlainJob { Key = "k" }) == job;
            case "limit":
                _cluster.Run(queue, CommandType.PutLimit, Bodies.PutLimit("stripe", new Limit(Concurrency: 0, Rate: null)));
                return RunsOnlyAfter(job, queue, () =>
                    _cluster.Run(queue, CommandType.PutLimit, Bodies.PutLimit("stripe", null))
                );
            case "expiry":
                _cluster.Advance(HourMs);
                return _cluster.Read(job).Reason == JobReason.Expired;
            case "due time":
                return RunsOnlyAfter(job, queue, () => _cluster.Advance(HourMs));
            default:
                Assert.Single(_cluster.Lease(queue));
                return _cluster.Read(job).Lease!.EndsWith($"/{_cluster.Now + TimeoutMs}", StringComparison.Ordinal);
        }
    }

    /// <summary>Returns whether the job uses its group's turn, so that another group is served before the next job.</summary>
    private bool TakesTurns(JobId job, string queue)
    {
        PlainJob sameGroup = JobWithProperty() with { Priority = _cluster.Read(job).Priority };
        JobId next = _cluster.Enqueue(queue, sameGroup);
        JobId other = _cluster.Enqueue(queue, new PlainJob { Group = "other", Priority = sameGroup.Priority });
        return _cluster
            .Lease(queue)
            .Select(token => token.Job.Sequence)
            .SequenceEqual([job.Sequence, other.Sequence, next.Sequence]);
    }

    /// <summary>
    /// Returns whether the job can be leased only after the <c>release</c> callback has run. Also asserts that the job runs
    /// exactly once, whatever the result.
    /// </summary>
    private bool RunsOnlyAfter(JobId job, string queue, Action release)
    {
        List<LeaseToken> early = _cluster.Lease(queue);
        if (early.Count == 0)
            release();
        Assert.Equal(job.Sequence, Assert.Single(early.Concat(_cluster.Lease(queue))).Job.Sequence);
        return early.Count == 0;
    }
}
