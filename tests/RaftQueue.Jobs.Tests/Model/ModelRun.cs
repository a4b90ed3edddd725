using System.Text;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Jobs.Views;
using RaftQueue.Pages;
using RaftQueue.Primitives;
using RaftQueue.TestKit;

namespace RaftQueue.Jobs.Tests.Model;

/// <summary>
/// Runs the same test steps against the reference model and two replicas of the job store. One replica acts as a follower, and is
/// periodically reopened from its stored pages.
/// </summary>
public sealed partial class ModelRun : IDisposable
{
    /// <summary>The highest <see cref="RawStep.Verb"/> that selects an action of its own.</summary>
    public const int MaxVerb = 46;

    private static readonly string[] QueueNames = ["a", "b", "c", "d"];

    // A queue of the shard under test. Only there do follow-up jobs get their ids at once.
    private static readonly string OwnQueue = QueueNames.First(name =>
        QueueName.ShardOf(Encoding.UTF8.GetBytes(name), 2).Value == 0
    );
    private static readonly ReplicatedSettings Settings = new()
    {
        IdempotencyWindowMs = 4000,
        MaxIdempotencyKeys = 4,
        MaxQueues = 3,
        DefaultKeepMs = 3000,
        DefaultKeepDeadMs = 5000,
        DefaultKeepFinished = 6,
        DefaultMaxAttempts = 3,
        DefaultLeaseMs = 700,
        MaxOperations = 3,
        OperationJobsPerEntry = 2,
        HorizonMs = 6000,
        PagesPerDistrict = 3,
        LargeStatePages = 24,
        Shards = 2,
    };

    private readonly EntryEncoder _encodeEntry;
    private readonly Replica _local;
    private readonly List<Action> _deliveries = [];
    private readonly Replica _follower;
    private readonly CheckpointFile _localFile = NewFile();
    private readonly CheckpointFile _followerFile = NewFile();
    private CheckpointWriter? _writer;
    private readonly JobModel _model = new(Settings);
    private readonly Dictionary<ulong, JobId> _ids = [];
    private readonly List<LeaseToken> _tokens = [];
    private readonly List<OperationId> _operations = [];
    private readonly List<string> _timeline = [];
    private readonly List<(Command Command, Func<string> Expected, bool Single)> _pending = [];
    private ulong _number;
    private long _now = 1_000_000;
    private long _index;

    /// <summary>Creates the model and both replicas.</summary>
    /// <param name="localPages">The maximum number of resident pages of the local replica, or 0 for no limit.</param>
    /// <param name="followerPages">The maximum number of resident pages of the follower, or 0 for no limit.</param>
    /// <param name="encodeEntry">Replaces <see cref="Entries.Build"/>, for example to record the log.</param>
    /// <param name="checkReads">Whether to verify that pages pinned for reading are not modified, which is slow.</param>
    public ModelRun(int localPages, int followerPages, EntryEncoder? encodeEntry = null, bool checkReads = true)
    {
        _encodeEntry = encodeEntry ?? ((index, timestampMs, commands) => Entries.Build(index, timestampMs, commands));
        _local = new Replica(checkReads, localPages, _localFile);
        _follower = new Replica(checkReads, followerPages, _followerFile);
        _follower.Output.Local = new Incarnation(0xB0B);
        _model.GroupNumber = group => _local.Store.GroupNumber(Encoding.UTF8.GetBytes(group));
        _model.WaitListNumber = limits => _local.Store.GroupNumber(PlainJob.Encode(limits));
        GroupWatch.Attach(_model, Assert.Fail);
        FairnessWatch.Attach(_model, Assert.Fail);
        UniqueWatch.Attach(_model, Assert.Fail);
        PromiseWatch.AttachAll(_model, (violation, _) => Assert.Fail(violation));
        byte[] first = _encodeEntry(++_index, _now, [Entries.Membership()]);
        _local.Apply(first);
        _follower.Apply(first);
        _model.Index = _index;
        _model.StartTerm(first, _now);
        Add(CommandType.Settings, Bodies.Settings(Settings), () => ResultText.Head(ResultCode.Ok, false, _index));
        Flush();
    }

    public delegate byte[] EntryEncoder(long index, long timestampMs, IReadOnlyList<Command> commands);

    /// <returns>The rare cases that the steps have reached.</returns>
    public static ModelCoverage Check(
        IReadOnlyList<RawStep> steps,
        int localPages,
        int followerPages,
        EntryEncoder? encodeEntry = null,
        bool checkReads = true
    )
    {
        using var run = new ModelRun(localPages, followerPages, encodeEntry, checkReads);
        try
        {
            run._hasLimits = steps.Count > 0 && steps[0].Seed % 2 == 0;
            run._hasCallers = steps.Count > 0 && steps[0].Seed % 3 == 0;
            run._hasQuotas = steps.Count > 0 && steps[0].Seed % 5 < 2;
            if (run._hasQuotas)
                run.BeginQuotas();
            if (steps.Count > 0 && steps[0].Seed % 8 == 0)
                run.EnqueueBacklog();
            foreach (RawStep step in steps)
                run.RunStep(step);
            run.Flush();
            run.DrainAndCheckForLeaks();
            return run._model.Coverage;
        }
        catch (Exception failure)
        {
            throw new InvalidOperationException($"{failure.Message}\nafter:\n{string.Join("\n", run._timeline)}", failure);
        }
    }

    public void Dispose()
    {
        _writer?.Dispose();
        _localFile.Dispose();
        _followerFile.Dispose();
        _local.Dispose();
        _follower.Dispose();
    }

    private void RunStep(RawStep step)
    {
        if (!step.SameEntry)
        {
            Flush();
            if (step.Seed % 5 == 0)
                List(Filter(new Choices(step.Seed)));
            ContinueListings(new Choices(step.Seed / 3));
            _now += step.LaterMs;
        }

        Action<Choices> run = step.Verb switch
        {
            0 or 1 or 2 => Enqueue,
            3 or 4 or 5 => Lease,
            6 => Ack,
            7 => Nack,
            8 => Extend,
            9 => Release,
            10 => Reschedule,
            11 => Cancel,
            12 => PutQueue,
            13 => Revoke,
            14 => _ => ResendLast(),
            15 => PurgeOrRedrive,
            16 => Retry,
            17 => Bulk,
            18 or 19 => Change,
            20 or 21 => Schedule,
            22 => Pause,
            23 => DeleteQueue,
            25 or 26 => Move,
            27 => ReceiveFromOtherShard,
            28 when _hasLimits => PutLimit,
            29 when _hasCallers => ManageAccess,
            30 when _hasQuotas => ManageQuotas,
            31 => Work,
            32 => Wait,
            33 => Complete,
            34 => Steer,
            35 => UseMessages,
            36 => UseBuiltInRetention,
            37 => ConfigureOrder,
            38 or 39 => EnqueueVersions,
            40 or 41 or 42 => RunVersions,
            43 or 44 or 45 => Operate,
            46 => PassWeeks,
            _ => choices =>
                Add(CommandType.Tick, Bodies.Tick(1 + choices.Below(400)), () => ResultText.Head(ResultCode.Ok, false, _index)),
        };
        _caller = _hasCallers ? AnyCaller(new Choices(~step.Seed)) : null;
        _remoteUsage = _hasQuotas ? AnyRemoteUsage(new Choices(step.Seed / 2)) : null;
        run(new Choices(step.Seed));
        (_caller, _remoteUsage) = (null, null);
    }

    /// <summary>Enqueues enough long-delayed jobs into one queue that operations on it span many entries.</summary>
    private void EnqueueBacklog()
    {
        PlainJob[] jobs = [.. Enumerable.Repeat(new PlainJob { Payload = "1", DelayMs = 100_000_000 }, 130)];
        EnqueueBatch("a", jobs);
        Flush();
    }

    private void Enqueue(Choices choices)
    {
        string queue = choices.OneIn(12) ? choices.Of(QueueNames) : choices.Of("a", "b");
        (int, int)? key = choices.OneIn(8) ? (2 + choices.Below(3), choices.Below(5) / 4) : null;
        // An enqueue with an idempotency key is always generated as a batch. Otherwise the same key and body hash could identify
        // both a single-job request and a batch request.
        bool single = key is null && choices.OneIn(2);
        var jobs = new List<PlainJob>();
        for (int i = single ? 1 : 1 + choices.Below(4); i > 0; i--)
            jobs.Add(
                choices.OneIn(20) ? Dead(Job(choices), choices) : WithDependencies(Job(choices), choices, earlierJobs: jobs.Count)
            );
        Add(
            CommandType.Enqueue,
            Bodies.Enqueue(queue, single, jobs, key),
            () => _model.Enqueue(queue, single, jobs, key),
            single
        );
    }

    /// <summary>Marks the job as imported in the dead state from another system.</summary>
    private static PlainJob Dead(PlainJob job, Choices choices) =>
        job with
        {
            IsDead = true,
            Error = choices.Of(null, "no such host"),
        };

    private PlainJob Job(Choices choices)
    {
        int schedule = choices.Below(6);
        PlainJob job = new()
        {
            Payload = choices.Of(null, "1", "{\"k\":1}", "{\"k\":2,\"z\":[1.0]}", "{\"z\":0}"),
            Bytes = choices.OneIn(6),
            ContentType = choices.OneIn(8) ? "text/plain" : null,
            Type = choices.OneIn(8) ? "mail" : null,
            Source = choices.OneIn(8) ? "billing 3.2" : null,
            Priority = choices.OneIn(3) ? choices.Below(3) : null,
            DelayMs = schedule is 0 or 1 ? choices.Of(0, 1, 300, 1500) : null,
            RunAtMs = schedule == 2 ? _now + choices.Of(-500, 0, 300, 2000) : null,
            Key = choices.OneIn(3) ? choices.Of("x", "y") : null,
            Until = choices.Of(UniqueUntil.Leased, UniqueUntil.Finished, UniqueUntil.Window),
            WindowMs = choices.Of(0, 500, 2500),
            OnConflict = choices.Of(ConflictChoice.Return, ConflictChoice.Reject, ConflictChoice.Replace, ConflictChoice.Replace),
            MaxAttempts = choices.OneIn(3) ? 1 + choices.Below(3) : null,
            Retry = choices.OneIn(2)
                ? new RetryPolicy(
                    choices.Of(BackoffKind.Exponential, BackoffKind.Linear, BackoffKind.Fixed),
                    choices.Of(0, 100, 400),
                    700,
                    choices.Of(0, 500_000)
                )
                : null,
            ExpireAfterMs = choices.OneIn(4) ? choices.Of(1, 400, 1200) : null,
            KeepMs = choices.OneIn(5) ? choices.Of(0, 800) : null,
            KeepDeadMs = choices.OneIn(5) ? choices.Of(0, 800) : null,
            Tags = choices.OneIn(6)
                ? choices.OneIn(4)
                    ? []
                    : ["red", "big"]
                : null,
            Headers = choices.OneIn(6) ? ["traceparent", "00-1"] : null,
            TimeoutMs = choices.OneIn(4) ? choices.Of(1, 200, 1500) : null,
            Group = choices.OneIn(2) ? choices.Of("g", "h") : null,
            UnorderedGroup = choices.OneIn(2) ? choices.Of("g", "u") : null,
            Limits = _hasLimits && choices.OneIn(2) ? SomeLimits(choices) : [],
            IsExternal = choices.OneIn(10),
        };
        if (job is { Key: not null, OnConflict: ConflictChoice.Replace } && choices.OneIn(2))
            job = job with { MaxDelayMs = choices.Of(0, 200, 1000) };
        return NormalizeUniqueOptions(job);
    }

    /// <summary>
    /// Resets the uniqueness options of a job without a key, because they are only encoded together with a key.
    /// </summary>
    private static PlainJob NormalizeUniqueOptions(PlainJob job) =>
        job.Key is null ? job with { Until = UniqueUntil.Finished, OnConflict = ConflictChoice.Return } : job;

    private void Lease(Choices choices)
    {
        string[] queues = choices.Of<string[]>(["a"], ["b"], ["a", "b"], ["b", "a", "nope"], ["c", "d"]);
        int max = choices.Of(1, 1, 2, 10);
        long? leaseMs = choices.OneIn(3) ? null : choices.Of(1, 200, 1000);
        string worker = choices.Of("w1", "w2");
        long pullAhead = choices.OneIn(2) ? 1000 : 0;
        (int, int)? key = choices.OneIn(6) ? (choices.Below(2), choices.Below(5) / 4) : null;
        int prefetch = worker == "w2" ? 3 : 0;
        string[]? types = pullAhead == 0 && leaseMs != 1000 ? ["*"] : null;
        byte[] body = Bodies.Lease(queues, max, leaseMs, worker, pullAhead, 8 << 20, key, prefetch, types);
        Add(CommandType.Lease, body, () => _model.Lease(queues, max, leaseMs, worker, pullAhead, key, prefetch, types));
    }

    private void Cancel(Choices choices)
    {
        JobId id = AnyJob(choices);
        long? version = choices.OneIn(4) ? 1 + choices.Below(4) : null;
        bool force = choices.OneIn(3);
        byte[] body = force ? Bodies.ForceCancel(id, version) : Bodies.CancelOrRetry(id, version);
        Add(CommandType.Cancel, body, () => _model.Cancel(id.Sequence, version, force: force));
    }

    private JobId AnyJob(Choices choices) =>
        _ids.Count == 0 || choices.OneIn(20)
            ? new JobId(1_000_000, default, 1)
            : _ids.Values.ElementAt(_ids.Count - 1 - choices.Below(Math.Min(_ids.Count, 8)));

    private void Retry(Choices choices)
    {
        JobId id = AnyJob(choices);
        long? version = choices.OneIn(6) ? 1 + choices.Below(4) : null;
        Add(CommandType.Retry, Bodies.CancelOrRetry(id, version), () => _model.Retry(id.Sequence, version));
    }

    private void Change(Choices choices)
    {
        JobId id = AnyJob(choices);
        var fields = (ChangedFields)(1 + choices.Below((int)ChangedFields.All));
        if (choices.OneIn(2))
            fields = choices.Of(
                ChangedFields.Payload,
                ChangedFields.Priority,
                ChangedFields.Tags,
                ChangedFields.Payload | ChangedFields.Priority
            );
        Change(id, fields, choices);
    }

    private void Change(JobId id, ChangedFields fields, Choices choices, MessageChoice messages = default)
    {
        PlainJob job = Job(choices);
        long? version = choices.OneIn(6) ? 1 + choices.Below(4) : null;
        (int, int)? key = Key(choices, 21);
        Add(CommandType.Change, Bodies.Change(id, fields, job, version, key, messages), () =>
            _model.Change(id.Sequence, version, fields, job, key, messages)
        );
    }

    private void PurgeOrRedrive(Choices choices)
    {
        string queue = choices.OneIn(12) ? choices.Of(QueueNames) : choices.Of("a", "b");
        bool isPurge = choices.OneIn(2);
        (int, int)? key = Key(choices, isPurge ? 15 : 17);
        Add(isPurge ? CommandType.Purge : CommandType.Redrive, Bodies.Operation(queue, key), () =>
            _model.PurgeOrRedrive(queue, isPurge, key)
        );
    }

    /// <summary>
    /// Simulates the leader handling a pending cross-shard message: either delivers it to its target shard, which in this test is
    /// the sender itself, or records its outcome in the sender.
    /// </summary>
    private void Move(Choices choices)
    {
        Flush();
        ShardMessage[] moves = [.. _local.Store.Messages()];
        ModelMessage[] pending = [.. _model.Sent.Where(message => !message.IsDelivered)];
        Assert.Equal(pending.Select(message => message.Number), moves.Select(move => move.From.Sequence));
        Assert.Equal(
            pending.Where(message => message is { Dead: null, Named: null }).Select(message => (message.Number, message.To)),
            moves
                .Where(move => move.Type is not (CommandType.DeadLetter or CommandType.NameQueue))
                .Select(move => (move.From.Sequence, move.To))
        );
        Assert.Equal(moves.Length > 0, _local.Store.HasMessages);
        if (moves.Length == 0)
            return;
        ShardMessage move = choices.Of(moves);
        ulong previous = moves.TakeWhile(other => other != move).LastOrDefault(other => other.To == move.To)?.From.Sequence ?? 0;
        if (move.Type == CommandType.MovedJob && choices.OneIn(2))
        {
            ModelMove moved = _model.Sent.Single(message => message.Number == move.From.Sequence).Moved!.Value.Move;
            // The message's idempotency key is a small number, so another generated command may use the same key.
            Int128 key = (Int128)move.From.Sequence - 1;
            ShardMessage[] earlier =
            [
                .. moves.TakeWhile(other => other.From != move.From).Where(other => other.Type == move.Type),
            ];
            Int128? predecessor = earlier.Length == 0 ? null : (Int128)earlier[^1].From.Sequence - 1;
            AddMessage(choices, move, previous, () => _model.ReceiveMoved(moved, (key, key), predecessor));
            return;
        }

        if (move.Type == CommandType.NameQueue && choices.OneIn(2))
        {
            AddNaming(choices, move, previous);
            return;
        }

        if (move.Type != CommandType.DeadLetter || choices.OneIn(2))
        {
            DeliverToOtherShard(move);
            JobId? there = move.Type != CommandType.MovedJob && choices.OneIn(3) ? null : new JobId(77, new ShardId(1), 7);
            Add(CommandType.Delivered, Bodies.Delivered(move.From, there), () =>
                _model.Moved(move.From.Sequence, there is null ? null : "77 in there")
            );
            return;
        }

        ModelDeadLetter letter = pending.Single(message => message.Number == move.From.Sequence).Dead!.Value.Letter;
        Int128 letterKey = (Int128)move.From.Sequence - 1;
        AddMessage(choices, move, previous, () => _model.DeadLetter(letter, (letterKey, letterKey)));
    }

    /// <summary>Delivers a message, sometimes followed by a copy of an earlier one, as a deposed leader would send it.</summary>
    private void AddMessage(Choices choices, ShardMessage message, ulong previous, Func<string> apply)
    {
        Int128 key = (Int128)message.From.Sequence - 1;
        void Deliver() =>
            Add(message.Type, message.Body, () =>
                _model.ReplayMessage(key, (Int128)previous - 1) ?? _model.KeepReceipt(key, apply())
            );

        Deliver();
        if (_deliveries.Count > 0 && choices.OneIn(2))
            _deliveries[choices.Below(_deliveries.Count)]();
        _deliveries.Add(Deliver);
    }

    private void Pause(Choices choices)
    {
        string queue = choices.OneIn(12) ? choices.Of(QueueNames) : choices.Of("a", "b");
        bool isPause = choices.OneIn(3);
        (int, int)? key = Key(choices, isPause ? 33 : 35);
        Add(isPause ? CommandType.Pause : CommandType.Resume, Bodies.Operation(queue, key), () =>
            _model.PauseQueue(queue, isPause, key)
        );
    }

    private void DeleteQueue(Choices choices)
    {
        string queue = choices.Of(QueueNames);
        bool force = choices.OneIn(2);
        (int, int)? key = Key(choices, 37);
        Add(CommandType.DeleteQueue, Bodies.DeleteQueue(queue, force, key), () => _model.DeleteQueue(queue, force, key));
    }

    private void Bulk(Choices choices)
    {
        BulkAction action = choices.Of(BulkAction.Cancel, BulkAction.Retry, BulkAction.Delete, BulkAction.Move, BulkAction.Move);
        string? to = action == BulkAction.Move ? choices.Of(QueueNames) : null;
        ModelFilter filter = Filter(choices);
        (int, int)? key = Key(choices, 19);
        if (action == BulkAction.Move && choices.OneIn(4))
            (action, to) = (BulkAction.MoveBack, choices.OneIn(2) ? to : null);
        else if (choices.OneIn(5))
            (action, to, filter) = (BulkAction.RetryNow, null, (choices.OneIn(3) ? filter : new()) with { Retrying = true });
        Add(CommandType.Bulk, Bodies.Bulk(action, filter, key, to), () => _model.Bulk(action, filter, key, to));
        if (choices.OneIn(6))
        {
            ulong operation = (ulong)_model.AllOperations.Count + choices.Of(0UL, 1UL);
            Add(CommandType.StopMove, Bodies.StopMove(operation), () => _model.StopMove(operation));
        }
    }

    /// <summary>Resends the last request, as a node does if it does not know that the request was applied.</summary>
    private void ResendLast()
    {
        if (
            _pending.Count == 0
            || _pending[^1].Command.Type
                is CommandType.Lease
                    or CommandType.Settings
                    or CommandType.Tick
                    or CommandType.ScheduleTimes
                    or CommandType.SyncQuotas
                    or CommandType.RemoveHistory
                    or CommandType.ReserveTurn
                    or CommandType.Delivered
        )
            return;
        _pending.Add((_pending[^1].Command, () => ResultText.Head(ResultCode.DuplicateRequest, false, _index), false));
    }

    private void Add(CommandType type, byte[] body, Func<string> expected, bool single = false)
    {
        bool isOfLeader =
            type
                is CommandType.Tick
                    or CommandType.ScheduleTimes
                    or CommandType.SyncQuotas
                    or CommandType.RemoveHistory
                    or CommandType.ReserveTurn
                    or CommandType.Delivered
            || type.IsShardMessage();
        PlainCaller? caller = isOfLeader ? null : _caller;
        RemoteUsage? usage = isOfLeader || type == CommandType.ClaimName ? null : _remoteUsage;
        body = usage is null ? body : QuotaBodies.WithUsage(body, usage);
        var command = new Command(type, Replica.Local, ++_number, caller?.AddTo(body) ?? body);
        _pending.Add((command, Expected, single));

        string Expected()
        {
            _model.RemoteUsage = usage;
            return _model.Authenticate(caller) ?? expected();
        }
    }

    private void Flush()
    {
        if (_pending.Count == 0)
            return;
        byte[] entry = _encodeEntry(++_index, _now, _pending.ConvertAll(p => p.Command));
        _local.Apply(entry);
        _follower.Apply(entry);
        Assert.Empty(_follower.Output.Results);
        if (_index % 7 == 0)
            _follower.Reopen();
        if (_index % 11 == 0)
            _follower.Reload(_followerFile);
        WriteCheckpoint();
        List<byte[]> results = _local.Results();
        Assert.Equal(_pending.Count, results.Count);
        foreach (JobId id in _local.Output.Created!)
            _ids[id.Sequence] = id;
        foreach (ResultCode code in _local.Output.FireCodes)
            _model.FireCodes.Enqueue(code);
        _model.Space.Add(_local.Output);
        _model.EndsFull = _local.Output.IsStateFull;
        _model.Index = _index;
        _model.Gates = new(_local.Store.ClusterVersion);
        _model.Begin(_now);
        for (int i = 0; i < results.Count; i++)
            Compare(_pending[i], results[i]);
        _model.End(_local.Output.OperationSteps!);
        _pending.Clear();
        CompareState();
    }

    /// <summary>
    /// Writes the next small part of the local replica's checkpoint. It is called once per entry, so the replica continues to
    /// apply entries while the checkpoint is written.
    /// </summary>
    private void WriteCheckpoint()
    {
        if (_index % 10 == 3 && _writer is null)
            _writer = _localFile.BeginWrite(_local.Pages.Freeze(_local.Checkpoint()));
        if (_writer is null)
            return;
        _writer.RunOnce();
        if (_writer.Outcome == CheckpointOutcome.Writing)
            return;
        _writer.Commit();
        _writer.Dispose();
        _writer = null;
    }

    private static CheckpointFile NewFile()
    {
        var disk = new FakeDisk();
        disk.CreateDirectory("/data");
        return CheckpointFile.OpenOrCreate(
            disk,
            "/data/checkpoint",
            new CheckpointOptions { ExtentBytes = 64 * 4096, SliceBytes = 4096 }
        );
    }
}
