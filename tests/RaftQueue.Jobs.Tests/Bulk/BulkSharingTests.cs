using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;

namespace RaftQueue.Jobs.Tests.Bulk;

/// <summary>
/// Concurrent bulk operations share the work budget of each entry, so a small one never waits for a large one. The number of
/// running operations is bounded.
/// </summary>
public sealed class BulkSharingTests : IDisposable
{
    private const int MaxRunning = 64;

    private readonly Shard _shard = BulkShard.Create(jobsPerEntry: 250);

    public void Dispose() => _shard.Dispose();

    [Fact]
    [Trait("Category", "Long")]
    public void ACancelOfAHundredJobsDoesNotWaitForThePurgeOfAnotherQueue()
    {
        _shard.EnqueueMany("large", 20_000);
        _shard.EnqueueMany("small", 100);
        OperationId purge = _shard.Begin(CommandType.Purge, "large");
        OperationId cancel = _shard.Begin(BulkAction.Cancel, new ModelFilter { Queue = "small" });
        Assert.Empty(_shard.Lease("small", 100));
        _shard.Advance(0);
        Assert.Equal("done 100/100/0", _shard.Replica.Operation(cancel));
        Assert.False(_shard.IsDone(purge));
        _shard.FinishOperations();
        Assert.Equal("done 20000/20000/0", _shard.Replica.Operation(purge));
    }

    [Fact]
    public void AnOperationScansNeitherOtherQueuesNorOtherStates()
    {
        _shard.EnqueueMany("large", 20_000);
        _shard.EnqueueMany("large", 100, new PlainJob { IsDead = true });
        _shard.EnqueueMany("small", 100);
        Assert.Equal("done 100/100/0", _shard.Replica.Operation(_shard.Begin(BulkAction.Delete, new ModelFilter())));
        Assert.Equal(
            "done 100/100/0",
            _shard.Replica.Operation(_shard.Begin(BulkAction.Cancel, new ModelFilter { Queue = "small" }))
        );
    }

    [Fact]
    public void AnEntrySelectsAboutAsManyJobsAsItProcesses()
    {
        _shard.EnqueueMany("mail", 10_000);
        OperationId purge = _shard.Begin(CommandType.Purge, "mail");
        int scanningEntries = 0;
        int processingEntries = 0;

        for (; _shard.Replica.Operation(purge) == "running 0/0/0"; scanningEntries++)
            _shard.Advance(0);
        for (; !_shard.IsDone(purge); processingEntries++)
            _shard.Advance(0);

        // A purge first selects its jobs and then deletes them. Both phases access pages at random, so selecting far more jobs
        // per log entry would delay every other command in that entry.
        Assert.InRange(scanningEntries, processingEntries / 2, processingEntries);
    }

    [Fact]
    public void OperationsTakeTurnsIfAnEntryHasCapacityForOnlyOne()
    {
        using Shard shard = BulkShard.Create(jobsPerEntry: 1);
        foreach (string queue in new[] { "a", "b", "c" })
            shard.EnqueueMany(queue, queue == "b" ? 2 : 200);
        shard.Begin(CommandType.Purge, "a");
        OperationId small = shard.Begin(CommandType.Purge, "b");
        shard.Begin(CommandType.Purge, "c");
        for (int entry = 0; entry < 15; entry++)
            shard.Advance(0);
        Assert.Equal("done 2/2/0", shard.Replica.Operation(small));
    }

    [Fact]
    public void AScanEndsHoweverManyJobsArriveAheadOfIt()
    {
        using Shard shard = BulkShard.Create(jobsPerEntry: 1);
        shard.EnqueueMany("q", 10, new PlainJob { DelayMs = 1_000 });
        OperationId purge = shard.Begin(CommandType.Purge, "q");
        for (int entry = 0; entry < 20; entry++)
        {
            shard.EnqueueMany("q", 100, new PlainJob { DelayMs = 2_000 });
            shard.Advance(0);
        }

        Assert.Equal("done 10/10/0", shard.Replica.Operation(purge));
    }

    [Fact]
    public void AnOperationOverTheLimitIsRejectedUntilAnotherIsDone()
    {
        using Shard shard = BulkShard.Create(jobsPerEntry: 1);
        shard.EnqueueMany("q", 500);
        var nothing = new ModelFilter { Queue = "q", Type = "absent" };
        for (int i = 0; i < MaxRunning; i++)
            shard.Begin(BulkAction.Cancel, nothing);
        Assert.StartsWith(
            "OperationsFull",
            shard.Run(CommandType.Bulk, Bodies.Bulk(BulkAction.Cancel, nothing)),
            StringComparison.Ordinal
        );
        Assert.StartsWith("OperationsFull", shard.Run(CommandType.Purge, Bodies.Operation("q")), StringComparison.Ordinal);
        shard.FinishOperations();
        Assert.Equal(500, shard.Store.LeasableCount("q"u8));
        Assert.StartsWith("Ok", shard.Run(CommandType.Purge, Bodies.Operation("q")), StringComparison.Ordinal);
    }

    [Fact]
    public void DeletingAQueueFreesPagesFromTheFirstEntryOn()
    {
        _shard.EnqueueMany("q", 5_000, new PlainJob { Payload = new string('1', 100), DelayMs = 1_000 });
        long pages = _shard.Replica.Pages.AllocatedPages;
        _shard.Run(CommandType.DeleteQueue, Bodies.DeleteQueue("q", force: true));
        Assert.InRange(_shard.Replica.Pages.AllocatedPages, 0, pages);
        Assert.InRange(_shard.Store.JobCount, 1, 4_900);
    }

    [Fact]
    public void AFinishedOperationLeavesNoPagesBehind()
    {
        JobId first = _shard.EnqueueMany("q", 5_000, new PlainJob { Type = "mail" })[0];
        // This allocates the pages that the records of all operations and their skip reasons share.
        _shard.Begin(BulkAction.Move, new ModelFilter { Ids = [first] }, to: "q");
        _shard.FinishOperations();
        long pages = _shard.Replica.Pages.AllocatedPages;
        OperationId move = _shard.Begin(BulkAction.Move, new ModelFilter { Queue = "q", Type = "mail" }, to: "q");
        _shard.FinishOperations();
        Assert.Equal("done 5000/0/5000 SameQueue=5000", _shard.Replica.Operation(move));
        Assert.Equal(pages, _shard.Replica.Pages.AllocatedPages);
    }
}
