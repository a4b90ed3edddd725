using RaftQueue.Checkers;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Pages;

namespace RaftQueue.Jobs.Tests.Model;

/// <summary>Compares the replicas with the reference model and with each other, and checks for leaks.</summary>
public sealed partial class ModelRun
{
    private void Compare((Command Command, Func<string> Expected, bool Single) pending, byte[] result)
    {
        var ids = new List<JobId>();
        string actual = ResultText.Of(pending.Command.Type, pending.Single, result, ids, _tokens);
        string expected = pending.Expected();
        _model.EndCommand(pending.Command.Type, pending.Command.Body);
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
            JobDetails? expected = _model.Find(job.Sequence)?.Snapshot(withPayload: true);
            // Formatting every job after every entry would be slow, so the text is only used to show a difference.
            if (expected != _local.Snapshot(_ids[job.Sequence]))
                Assert.Equal(expected?.ToString(), _local.Job(_ids[job.Sequence]));
            Assert.Equal(
                expected is not null && job.State.IsFinished(),
                _local.Store.IsFinished(_ids[job.Sequence], out bool exists)
            );
            Assert.Equal(expected is not null, exists);
            if (_local.Log(_ids[job.Sequence]) is not { } log)
                continue;
            Assert.Equal(job.Log.Dropped, log.Dropped);
            Assert.Equal(job.Log.Lines, log.Lines);
            Assert.Equal(
                job.Mailbox.Messages.Select(message => message with { Key = null }),
                _local.Messages(_ids[job.Sequence])
            );
        }

        foreach (string name in QueueNames)
            Assert.Equal(_model.Queue(name) is { } queue ? _model.TextOf(queue) : null, _local.Queue(name));
        foreach (OperationId id in _operations)
            Assert.Equal(_model.Operation(id.Number)?.ToString(), _local.Operation(id));
        Assert.Equal(_model.Schedules.Select(_model.TextOf), _local.Schedules());
        CompareAccess();
        CompareQuotas();
        CompareDeadDependents();
        CompareNextDue();
        AssertSamePages(_local, _follower);
    }

    private void Tick()
    {
        Add(CommandType.Tick, Bodies.Empty(), () => ResultText.Head(ResultCode.Ok, false, _index));
        Flush();
    }

    /// <summary>
    /// Ends the run: lets pending bulk operations finish so that none can retry a job, cancels all jobs, lets all timers expire,
    /// and checks that nothing has leaked.
    /// </summary>
    private void DrainAndCheckForLeaks()
    {
        DeleteTokens();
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

        DeleteKeptJobs();
        BulkChecker.CheckOrderAndPace(_model.AllOperations, queueCount: QueueNames.Length);
        Assert.Equal(long.MaxValue, _local.Store.NextDueMs);
        Assert.Equal(0, _local.Store.JobCount);
        Assert.All(_local.Store.Quotas.Rows, row => Assert.Equal(0, row.Local.Bytes));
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
        // Allow for the receipts, which a shard keeps to deduplicate messages from other shards: two pages each for their trees,
        // records and results.
        long receipts = _model.HasReceipts ? 6 : 0;
        // Audit entries are permanent, and need two pages each for their records and their blobs.
        long audit = _model.AuditEntries.Any() ? 4 : 0;
        // The latest claim on each bucket of names is permanent.
        long claims = _model.HasNameClaims ? 1 : 0;
        // The quotas and their version need two pages each for their record and their blob.
        long quotas = _model.QuotaVersion > 0 ? 4 : 0;
        Assert.True(
            _local.Pages.AllocatedPages <= fresh.Pages.AllocatedPages + marked + receipts + audit + claims + quotas,
            "pages were leaked"
        );
    }

    /// <summary>Lets the built-in retention end, and deletes the jobs that stay beyond it.</summary>
    private void DeleteKeptJobs()
    {
        _now += 15 * DayMs;
        DrainShardMessages();
        if (_model.Jobs.All(job => job.IsRemoved))
            return;
        Add(CommandType.Bulk, Bodies.Bulk(BulkAction.Delete, new()), () => _model.Bulk(BulkAction.Delete, new()));
        DrainShardMessages();
        _now += 100_000;
        DrainShardMessages();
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
