using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Commands;
using RaftQueue.Jobs.Tests.Bulk;
using RaftQueue.Jobs.Tests.Support;

namespace RaftQueue.Jobs.Tests.Paths;

/// <summary>
/// Tests one cell of the table "Long jobs on each path" in docs/guides/long-jobs.md. This class has the paths that are the
/// same for every column, and each column derives from it.
/// </summary>
/// <param name="otherShard">The shard of the external job that a job waits for, and of the queue that a copy comes from.</param>
internal abstract class LongJobScenario(int otherShard) : IDisposable
{
    protected const long HourMs = 3_600_000;
    protected const long LeaseMs = 60_000;

    protected static readonly string Large = new('1', 10_000);

    protected TwoShards Cluster { get; } = new();

    protected int OtherShard => otherShard;

    /// <summary>The queue of <see cref="Job"/>.</summary>
    protected string Queue { get; private set; } = BulkShard.QueueOf(0, "jobs");

    /// <summary>The job under test, or its copy once it has been moved.</summary>
    protected JobId Job { get; set; }

    protected JobDetails Details => Cluster.Read(Job);

    /// <summary>The <see cref="Outcome"/> of a job that nothing has happened to.</summary>
    protected virtual string Unchanged => "waits";

    /// <summary>Runs the scenario, and returns the word with which its cell must begin.</summary>
    public string Observe(string path) => FollowPath(path) ?? Outcome();

    public void Dispose() => Cluster.Dispose();

    /// <summary>Enqueues <see cref="Job"/>, and makes it use the column's feature. It is not leased afterwards.</summary>
    protected abstract void Begin(PlainJob job);

    /// <summary>Makes the job die.</summary>
    protected abstract void Kill();

    /// <summary>Ends the job's wait, if it has one that a worker follows, and returns its lease if it gets one.</summary>
    protected virtual List<LeaseToken> Continue() => Lease();

    protected virtual void Succeed() => Send(CommandType.Ack, Bodies.Ack(Continue()));

    /// <summary>Determines whether the feature still applies to the job.</summary>
    protected abstract string Outcome();

    /// <summary>Passes a job through a path. Returns null unless the path itself decides the outcome.</summary>
    protected virtual string? FollowPath(string path) =>
        path switch
        {
            "lease expiry" => EndLease(_ => Cluster.Advance(LeaseMs)),
            "reschedule" => EndLease(tokens => Send(CommandType.Reschedule, Bodies.Reschedule(tokens, delayMs: 0))),
            "failure with attempts left" => EndLease(tokens => Send(CommandType.Nack, Bodies.Nack(tokens))),
            "retry of a dead job" => After(Kill, Retry),
            "bulk retry" => After(Kill, () =>
                Send(CommandType.Bulk, Bodies.Bulk(BulkAction.Retry, new ModelFilter { Queue = Queue }))
            ),
            "redrive" => After(Kill, () => Send(CommandType.Redrive, Bodies.Operation(Queue))),
            "success, then retry" => After(Succeed, Retry),
            "cancel, then retry" => After(Cancel, Retry),
            "dead-lettering" => Copy(DeadLetter),
            "move" => Copy(to => Send(CommandType.Bulk, Bodies.Bulk(BulkAction.Move, new ModelFilter { Queue = Queue }, to: to))),
            "`replace`" => Replace(),
            "PATCH of the payload" => ChangePayload(),
            "PATCH of the payload and `resumeState`" => After(() => Change(ChangedFields.Payload | ChangedFields.ResumeState)),
            "PATCH of priority and due time" => After(() => Change(ChangedFields.Priority | ChangedFields.Schedule)),
            "PATCH of `resumeState`" => After(() => Change(ChangedFields.ResumeState)),
            "`expireAfterMs` elapses" => Expire(),
            "prefetch" => Prefetch(),
            "restore" => After(Cluster.Restore),
            "recovery from one directory" => After(Cluster.Recover),
            "late token or event" => Late(),
            "group" => InGroup(),
            "limit" => WithLimit(),
            "full quota" => WithFullQuota(),
            _ => throw new ArgumentException($"The table has an unknown row: {path}"),
        };

    protected abstract string? Late();

    protected abstract string? InGroup();

    protected abstract string? WithLimit();

    protected abstract string? WithFullQuota();

    protected List<LeaseToken> Lease() => Cluster.Lease(Queue, LeaseMs, pullAheadMs: HourMs);

    /// <summary>Runs a command in the job's shard, and asserts that the command and its items are accepted.</summary>
    protected void Send(CommandType type, byte[] body, string? queue = null)
    {
        string result = Cluster.Run(queue ?? Queue, type, body);
        bool hasItems = type is CommandType.Ack or CommandType.Nack or CommandType.Extend or CommandType.Release;
        Assert.Matches(hasItems ? "^Ok.*\n  (ExtendRow { Status = )?Ok" : "^Ok", result);
    }

    protected void Send(CommandType type, ModelItem item) => Send(type, ItemBodies.Of(type, [item]));

    protected void SetLimit(int concurrency) =>
        Send(CommandType.PutLimit, Bodies.PutLimit("stripe", new Limit(concurrency, Rate: null)));

    /// <summary>Enqueues another job in the same queue, and runs it if it is the only one that can be leased.</summary>
    protected bool TryRunOther(PlainJob other)
    {
        JobId id = Cluster.Enqueue(Queue, other);
        if (Lease() is not [var token])
            return false;
        Assert.Equal(id.Sequence, token.Job.Sequence);
        Send(CommandType.Ack, Bodies.Ack([token]));
        return true;
    }

    protected void Retry() => Send(CommandType.Retry, Bodies.CancelOrRetry(Job));

    protected virtual void Cancel() => Send(CommandType.Cancel, Bodies.CancelOrRetry(Job));

    private string? After(Action step, Action? revive = null)
    {
        Begin(new PlainJob());
        step();
        Assert.Equal(revive is not null, Details.State.IsFinished());
        revive?.Invoke();
        return null;
    }

    private string? EndLease(Action<List<LeaseToken>> end)
    {
        Begin(new PlainJob());
        if (Continue() is not [_] tokens)
            return "n/a";
        end(tokens);
        Assert.NotEqual(JobState.Leased, Details.State);
        Cluster.Advance(HourMs);
        return null;
    }

    private string? Copy(Action<string> copyTo)
    {
        string target = Queue;
        Queue = BulkShard.QueueOf(otherShard, "source");
        Begin(new PlainJob());
        copyTo(target);
        if (Details.MovedTo is null)
        {
            if (Details.State == JobState.Dead)
                Retry();
            Assert.Equal(Unchanged, Outcome());
            return "stays";
        }

        (Queue, Job) = (target, Cluster.LastCreated);
        Assert.Equal(target, Details.Queue);
        return null;
    }

    private void DeadLetter(string to)
    {
        var settings = new SettingsPatch { Limits = [("deadLetterQueue", to)] };
        Send(CommandType.PutQueue, Bodies.PutQueue(Queue, replaceAll: false, settings.Write));
        Kill();
    }

    private string? Replace()
    {
        Begin(new PlainJob { Key = "k" });
        Assert.Equal(
            Job,
            Cluster.Enqueue(
                Queue,
                new()
                {
                    Key = "k",
                    OnConflict = ConflictChoice.Replace,
                    Payload = "2",
                }
            )
        );
        Assert.Equal("2", Details.Payload);
        return null;
    }

    private string? ChangePayload()
    {
        Begin(new PlainJob());
        string result = Cluster.Run(
            Queue,
            CommandType.Change,
            Bodies.Change(Job, ChangedFields.Payload, new() { Payload = "2" })
        );
        if (result.StartsWith("Ok", StringComparison.Ordinal))
            return null;
        Assert.StartsWith("HasResumeState", result, StringComparison.Ordinal);
        Assert.Equal(Unchanged, Outcome());
        return "rejected";
    }

    private void Change(ChangedFields fields) =>
        Send(
            CommandType.Change,
            Bodies.Change(
                Job,
                fields,
                new PlainJob
                {
                    Payload = "2",
                    Priority = 5,
                    DelayMs = 0,
                }
            )
        );

    private string? Expire()
    {
        Begin(new PlainJob { ExpireAfterMs = HourMs });
        Cluster.Advance(HourMs - 1);
        Assert.False(Details.State.IsFinished());
        Cluster.Advance(1);
        return Details is { State: JobState.Dead, Reason: JobReason.Expired } ? "dies" : null;
    }

    /// <summary>Offers the job for prefetching behind a job of higher priority.</summary>
    private string? Prefetch()
    {
        Begin(new PlainJob());
        JobId first = Cluster.Enqueue(Queue, new PlainJob { Priority = 9 });
        List<LeaseToken> tokens = Cluster.Prefetch(Queue);
        Assert.Equal(first.Sequence, tokens[0].Job.Sequence);
        Send(CommandType.Ack, Bodies.Ack(tokens[..1]));
        return tokens.Count == 1 ? null : "prefetched";
    }
}
