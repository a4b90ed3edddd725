using System.Runtime.InteropServices;
using System.Text;
using RaftQueue.Checkers;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;
using RaftQueue.Pages;
using RaftQueue.Primitives;
using RaftQueue.TestKit;

namespace RaftQueue.Jobs.Tests.Model;

/// <summary>
/// Runs steps against the reference model and two replicas. One replica only follows, and is periodically reopened from its
/// pages.
/// </summary>
public sealed partial class ModelRun : IDisposable
{
    private static readonly string[] QueueNames = ["a", "b", "c", "d"];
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

    private readonly Replica _local;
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
    public ModelRun(int localPages, int followerPages)
    {
        _local = new Replica(residentPages: localPages, file: _localFile);
        _follower = new Replica(residentPages: followerPages, file: _followerFile);
        _follower.Output.Local = new Incarnation(0xB0B);
        _model.GroupNumber = group => _local.Store.GroupNumber(Encoding.UTF8.GetBytes(group));
        _model.WaitListNumber = limits => _local.Store.GroupNumber(PlainJob.Encode(limits));
        GroupWatch.Attach(_model, Assert.Fail);
        UniqueWatch.Attach(_model, Assert.Fail);
        Add(CommandType.Settings, Bodies.Settings(Settings), () => ResultText.Head(ResultCode.Ok, false, _index));
        Flush();
    }

    public static void Check(IReadOnlyList<RawStep> steps, int localPages, int followerPages)
    {
        using var run = new ModelRun(localPages, followerPages);
        try
        {
            run._hasLimits = steps.Count > 0 && steps[0].Seed % 2 == 0;
            if (steps.Count > 0 && steps[0].Seed % 8 == 0)
                run.EnqueueBacklog();
            foreach (RawStep step in steps)
                run.RunStep(step);
            run.Flush();
            run.DrainAndCheckForLeaks();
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
            _now += step.LaterMs;
        }

        var choices = new Choices(step.Seed);
        switch (step.Verb)
        {
            case 0 or 1 or 2:
                Enqueue(choices);
                break;
            case 3 or 4 or 5:
                Lease(choices);
                break;
            case 6:
                Ack(choices);
                break;
            case 7:
                Nack(choices);
                break;
            case 8:
                Extend(choices);
                break;
            case 9:
                Release(choices);
                break;
            case 10:
                Reschedule(choices);
                break;
            case 11:
                Cancel(choices);
                break;
            case 12:
                PutQueue(choices);
                break;
            case 13:
                Revoke(choices);
                break;
            case 14:
                ResendLast();
                break;
            case 15:
                PurgeOrRedrive(choices);
                break;
            case 16:
                Retry(choices);
                break;
            case 17:
                Bulk(choices);
                break;
            case 18 or 19:
                Change(choices);
                break;
            case 20 or 21:
                Schedule(choices);
                break;
            case 22:
                Pause(choices);
                break;
            case 23:
                DeleteQueue(choices);
                break;
            case 25 or 26:
                Move(choices);
                break;
            case 27:
                ReceiveFromOtherShard(choices);
                break;
            case 28 when _hasLimits:
                PutLimit(choices);
                break;
            default:
                Add(CommandType.Tick, Bodies.Empty(), () => ResultText.Head(ResultCode.Ok, false, _index));
                break;
        }
    }

    /// <summary>Enqueues enough long-delayed jobs into one queue that operations on it span many entries.</summary>
    private void EnqueueBacklog()
    {
        PlainJob[] jobs = [.. Enumerable.Repeat(new PlainJob { Payload = "1", DelayMs = 100_000_000 }, 130)];
        Add(CommandType.Enqueue, Bodies.Enqueue("a", false, jobs), () => _model.Enqueue("a", false, jobs, null), single: false);
        Flush();
    }

    private void Enqueue(Choices choices)
    {
        string queue = choices.OneIn(12) ? choices.Of(QueueNames) : choices.Of("a", "b");
        (int, int)? key = choices.OneIn(8) ? (2 + choices.Below(3), choices.Below(5) / 4) : null;
        // Otherwise the same key and body hash would identify different kinds of request.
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

    /// <summary>Marks the job as having died in another system.</summary>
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
            Limits = _hasLimits && choices.OneIn(2) ? SomeLimits(choices) : [],
        };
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
        byte[] body = Bodies.Lease(queues, max, leaseMs, worker, pullAhead, 8 << 20, key);
        Add(CommandType.Lease, body, () => _model.Lease(queues, max, leaseMs, worker, pullAhead, key));
    }

    private void Cancel(Choices choices)
    {
        JobId id = AnyJob(choices);
        long? version = choices.OneIn(4) ? 1 + choices.Below(4) : null;
        Add(CommandType.Cancel, Bodies.CancelOrRetry(id, version), () => _model.Cancel(id.Sequence, version));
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
        PlainJob job = Job(choices);
        long? version = choices.OneIn(6) ? 1 + choices.Below(4) : null;
        (int, int)? key = Key(choices, 21);
        Add(CommandType.Change, Bodies.Change(id, fields, job, version, key), () =>
            _model.Change(id.Sequence, version, fields, job, key)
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
    /// Simulates the leader handling an outbox message: either delivers it to its target shard, which here is the same shard, or
    /// confirms its outcome.
    /// </summary>
    private void Move(Choices choices)
    {
        Flush();
        ShardMessage[] moves = [.. _local.Store.Messages()];
        ModelMessage[] pending = [.. _model.Sent.Where(message => !message.IsDelivered)];
        Assert.Equal(pending.Select(message => message.Number), moves.Select(move => move.From.Sequence));
        Assert.Equal(
            pending.Where(message => message.Dead is null).Select(message => (message.Number, message.To)),
            moves.Where(move => move.Type != CommandType.DeadLetter).Select(move => (move.From.Sequence, move.To))
        );
        Assert.Equal(moves.Length > 0, _local.Store.HasMessages);
        if (moves.Length == 0)
            return;
        ShardMessage move = choices.Of(moves);
        if (move.Type == CommandType.MovedJob && choices.OneIn(2))
        {
            ModelMove moved = _model.Sent.Single(message => message.Number == move.From.Sequence).Moved!.Value.Move;
            Int128 key = (Int128)move.From.Sequence - 1; // Another command may use the same key.
            ShardMessage[] earlier =
            [
                .. moves.TakeWhile(other => other.From != move.From).Where(other => other.Type == move.Type),
            ];
            Int128? predecessor = earlier.Length == 0 ? null : (Int128)earlier[^1].From.Sequence - 1;
            AddMessage(move, key, () => _model.ReceiveMoved(moved, (key, key), predecessor));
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
        AddMessage(move, letterKey, () => _model.DeadLetter(letter, (letterKey, letterKey)));
    }

    private void AddMessage(ShardMessage message, Int128 key, Func<string> apply) =>
        Add(message.Type, message.Body, () => _model.ReplayMessage(key) ?? _model.KeepReceipt(key, apply()));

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
        Add(CommandType.Bulk, Bodies.Bulk(action, filter, key, to), () => _model.Bulk(action, filter, key, to));
    }

    private ModelFilter Filter(Choices choices) =>
        new()
        {
            Queue = choices.OneIn(2) ? choices.Of("a", "b", "c") : null,
            States = choices.OneIn(3)
                ?
                [
                    choices.Of(JobState.Scheduled, JobState.Ready, JobState.Leased, JobState.Blocked),
                    choices.Of(JobState.Dead, JobState.Cancelled),
                ]
                : [],
            Type = choices.OneIn(8) ? "mail" : null,
            Key = choices.OneIn(8) ? "x" : null,
            Tags = choices.OneIn(8) ? choices.Of<string[]>(["red"], ["big", "red"], ["red", "t"]) : [],
            Worker = choices.OneIn(8) ? choices.Of("w1", "w2") : null,
            CreatedAfter = choices.OneIn(6) ? _now - choices.Of(0, 300, 2000) : null,
            CreatedBefore = choices.OneIn(6) ? _now - choices.Of(0, 300, 2000) : null,
            Retrying = choices.OneIn(6) ? choices.OneIn(2) : null,
            Group = choices.OneIn(8) ? choices.Of("g", "h") : null,
        };

    /// <summary>
    /// Verifies that each matching job is found exactly once, in any number of passes, both through the indexes and by scanning
    /// all job records.
    /// </summary>
    private void List(ModelFilter filter)
    {
        List(filter, from: 0);
        List(filter, from: long.MinValue);
    }

    private void List(ModelFilter filter, long from)
    {
        using var encoded = new PooledBuffer();
        filter.Encoded().Write(new MessagePackWriter(encoded));
        using var found = new PooledBuffer();
        ListedJob last = new(long.MaxValue, ulong.MaxValue, 0);
        long slot = from;
        do
        {
            Assert.True(JobFilter.TryRead(encoded.WrittenSpan, out JobFilter read));
            slot = _local.Store.FindJobs(read, default, last, slot, found);
        } while (slot != 0);

        ulong[] expected =
        [
            .. _model
                .Jobs.Where(job =>
                    _model.Find(job.Sequence) is not null && filter.MatchesSummary(job) && filter.MatchesDetails(job)
                )
                .Select(job => job.Sequence)
                .Order(),
        ];
        ulong[] actual =
        [
            .. MemoryMarshal.Cast<byte, ListedJob>(found.WrittenSpan).ToArray().Select(job => job.Sequence).Order(),
        ];
        Assert.True(
            expected.SequenceEqual(actual),
            $"{filter} should match {string.Join(' ', expected)}, but found {string.Join(' ', actual)}"
        );
    }

    private void PutQueue(Choices choices)
    {
        string queue = choices.OneIn(8) ? choices.Of(QueueNames) : choices.Of("a", "b");
        var patch = new SettingsPatch
        {
            ReplaceAll = choices.OneIn(3),
            KeepFinished = (choices.OneIn(3), choices.Of<long?>(null, 0, 2)),
            UniqueBy = (choices.OneIn(4), choices.OneIn(2)),
            Limits = Limits(choices),
            DefaultsNil = choices.OneIn(10),
            Defaults =
            [
                .. ModelSettings
                    .DefaultNames.Where(_ => choices.OneIn(6))
                    .Select(name => (name, choices.OneIn(3) ? null : (long?)choices.Of(1, 2, 3))),
            ],
        };
        if (patch.DefaultsNil)
            patch = patch with { Defaults = [] };
        else
            patch = patch with { OtherDefaults = OtherDefaults(choices) };
        Put(queue, patch);
    }

    private static List<(string Name, object? Value)> Limits(Choices choices)
    {
        var limits = new List<(string, object?)>();
        if (choices.OneIn(3))
            limits.Add(("concurrency", choices.Of<object?>(null, 1L, 2L)));
        if (choices.OneIn(3))
            limits.Add(("groupConcurrency", choices.Of<object?>(null, 2L, 3L)));
        if (choices.OneIn(3))
            limits.Add(("deadLetterQueue", choices.Of<object?>(null, "b", "c", "c")));
        if (choices.OneIn(4))
            limits.Add(("maxJobs", choices.Of<object?>(null, 2L, 6L)));
        if (choices.OneIn(6))
            limits.Add(("onFull", choices.Of<object?>(null, "reject", "wait")));
        if (choices.OneIn(3))
        {
            var rate = new ModelMap { ["permits"] = (long)choices.Of(1, 2, 3), ["perMs"] = (long)choices.Of(1, 70, 1_000) };
            if (choices.OneIn(2))
                rate.Set("burst", choices.Of<object?>(null, 1L, 5L));
            limits.Add(("rate", choices.OneIn(3) ? null : rate));
        }

        return limits;
    }

    private List<(string Name, object? Value)> OtherDefaults(Choices choices)
    {
        var defaults = new List<(string, object?)>();
        if (_hasLimits && choices.OneIn(2))
            defaults.Add(("limits", choices.OneIn(3) ? null : SomeLimits(choices)));
        if (choices.OneIn(6))
            defaults.Add(("type", choices.Of(null, "a type")));
        if (choices.OneIn(6))
            defaults.Add(("group", choices.Of(null, "g", "g")));
        if (choices.OneIn(6))
            defaults.Add(("contentType", choices.Of(null, "text/x")));
        if (choices.OneIn(6))
            defaults.Add(("tags", choices.Of(null, [], new[] { "t", "u" })));
        if (choices.OneIn(6))
            defaults.Add(
                ("headers", choices.OneIn(3) ? null : new ModelMap { [choices.Of("h", "i")] = choices.Of(null, "1", "2") })
            );
        if (choices.OneIn(6))
        {
            var retry = new ModelMap
            {
                ["backoff"] = choices.Of(null, "fixed", "linear"),
                ["baseMs"] = choices.Of<object?>(null, 70L, 300L),
            };
            if (choices.OneIn(2))
                retry.Set("jitterPpm", choices.Of<object?>(null, 0L, 900_000L));
            defaults.Add(("retry", choices.OneIn(3) ? null : retry));
        }

        return defaults;
    }

    private void Put(string queue, SettingsPatch patch) =>
        Add(CommandType.PutQueue, Bodies.PutQueue(queue, patch.ReplaceAll, patch.Write), () =>
            _model.PutQueue(queue, patch.ReplaceAll, patch.ToMap())
        );

    /// <summary>Resends the last request, as a node does if it does not know that the request was applied.</summary>
    private void ResendLast()
    {
        if (
            _pending.Count == 0
            || _pending[^1].Command.Type
                is CommandType.Lease
                    or CommandType.Tick
                    or CommandType.ScheduleTimes
                    or CommandType.Delivered
        )
            return;
        _pending.Add((_pending[^1].Command, () => ResultText.Head(ResultCode.DuplicateRequest, false, _index), false));
    }

    private void Add(CommandType type, byte[] body, Func<string> expected, bool single = false) =>
        _pending.Add((new Command(type, Replica.Local, ++_number, body), expected, single));

    private void Flush()
    {
        if (_pending.Count == 0)
            return;
        byte[] entry = Entries.Build(++_index, _now, _pending.ConvertAll(p => p.Command));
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
        _model.Index = _index;
        _model.Begin(_now);
        for (int i = 0; i < results.Count; i++)
            Compare(_pending[i], results[i]);
        _model.End(_local.Output.OperationSteps!);
        _pending.Clear();
        CompareState();
    }

    /// <summary>
    /// Writes one slice of the local replica's checkpoint per entry, while the replica continues to apply entries.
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

    private void Compare((Command Command, Func<string> Expected, bool Single) pending, byte[] result)
    {
        var ids = new List<JobId>();
        string actual = ResultText.Of(pending.Command.Type, pending.Single, result, ids, _tokens);
        string expected = pending.Expected();
        _model.FireDueTimers();
        _timeline.Add($"{_now} {pending.Command.Type}: {expected}");
        Assert.Equal(expected, actual);
        foreach (JobId id in ids)
            _ids[id.Sequence] = id;
        if (ResultText.OperationOf(pending.Command.Type, result) is { } operation)
            _operations.Add(operation);
    }

    private void CompareState()
    {
        foreach (ModelJob job in _model.Jobs)
        {
            string? expected = _model.Find(job.Sequence)?.Snapshot(withPayload: true).ToString();
            Assert.Equal(expected, _local.Job(_ids[job.Sequence]));
            Assert.Equal(
                expected is not null && job.State.IsFinished(),
                _local.Store.IsFinished(_ids[job.Sequence], out bool exists)
            );
            Assert.Equal(expected is not null, exists);
        }

        foreach (string name in QueueNames)
            Assert.Equal(_model.Queue(name) is { } queue ? _model.TextOf(queue) : null, _local.Queue(name));
        foreach (OperationId id in _operations)
            Assert.Equal(_model.Operation(id.Number)?.ToString(), _local.Operation(id));
        Assert.Equal(_model.Schedules.Select(schedule => schedule.ToString()), _local.Schedules());
        CompareNextDue();
        AssertSamePages(_local, _follower);
    }

    private void Tick()
    {
        Add(CommandType.Tick, Bodies.Empty(), () => ResultText.Head(ResultCode.Ok, false, _index));
        Flush();
    }

    /// <summary>
    /// Waits until no operation could retry a job, cancels all jobs, lets all timers expire, and checks that nothing has leaked.
    /// </summary>
    private void DrainAndCheckForLeaks()
    {
        DeleteSchedules();
        while (_local.Store.HasDueWork)
            Tick();
        foreach (ModelQueue queue in _model.Queues)
        {
            Put(queue.Name, new SettingsPatch { ReplaceAll = true });
        }

        DeleteLimits();
        Flush();
        DrainShardMessages();
        foreach (JobId id in _ids.Values)
            Add(CommandType.Cancel, Bodies.CancelOrRetry(id), () => _model.Cancel(id.Sequence, null));
        Flush();
        DrainShardMessages();
        for (int i = 0; i < 4 || _local.Store.HasDueWork; i++)
        {
            _now += 100_000; // Leases expire, and finished jobs and operations are removed.
            DrainShardMessages();
        }

        BulkChecker.CheckOrderAndPace(_model.AllOperations, _index, queueCount: QueueNames.Length);
        Assert.Equal(long.MaxValue, _local.Store.NextDueMs);
        Assert.Equal(0, _local.Store.JobCount);
        using var fresh = new Replica();
        var commands = _model
            .Queues.Select(
                (queue, i) =>
                    new Command(
                        CommandType.PutQueue,
                        Replica.Local,
                        (ulong)i + 1,
                        Bodies.PutQueue(queue.Name, true, new SettingsPatch().Write)
                    )
            )
            .ToList();
        if (commands.Count == 0)
            commands.Add(new Command(CommandType.PutQueue, Replica.Local, 1, [0xc0]));
        fresh.Apply(Entries.Build(1, 1, commands));
        long marked = _number > 1 && _model.Queues.Any() ? 0 : 2;
        long receipts = _model.HasReceipts ? 6 : 0; // Two pages each for the receipts' trees, records and results.
        Assert.True(_local.Pages.AllocatedPages <= fresh.Pages.AllocatedPages + marked + receipts, "pages were leaked");
    }

    public static void AssertSamePages(Replica one, Replica other)
    {
        Assert.Equal(one.Store.StateHash, other.Store.StateHash);
        Assert.Equal(one.Pages.AllocatedPages, other.Pages.AllocatedPages);
        long end = one.Pages.AllocatedPages + one.Pages.FreePages;
        for (uint number = 1; number <= end; number++)
        {
            var page = new PageNumber(number);
            Assert.Equal(one.Pages.IsAllocated(page), other.Pages.IsAllocated(page));
            if (!one.Pages.IsAllocated(page))
                continue;
            using PageHandle left = one.Pages.Pin(page, PageIntent.Read);
            using PageHandle right = other.Pages.Pin(page, PageIntent.Read);
            if (!left.Read.SequenceEqual(right.Read))
                Assert.Fail($"page {number} differs");
        }
    }
}
