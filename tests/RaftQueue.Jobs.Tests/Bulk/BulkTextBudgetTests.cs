using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;

namespace RaftQueue.Jobs.Tests.Bulk;

/// <summary>A bulk operation with a text filter searches a bounded number of bytes per entry.</summary>
public sealed class BulkTextBudgetTests : IDisposable
{
    private const int Jobs = 200;
    private const long MaxBytesPerEntry = 1_500_000;

    private static readonly PlainJob Large = new() { Payload = $"\"{new string('x', 50_000)} needle\"" };

    private readonly Shard _shard = BulkShard.Create(jobsPerEntry: 250);

    public void Dispose() => _shard.Dispose();

    [Fact]
    public void ManySmallArrivalsDoNotSearchAsManyLargePayloads()
    {
        EnqueueLarge(Large);
        OperationId cancel = _shard.Begin(BulkAction.Cancel, new ModelFilter { Queue = "mail", PayloadContains = "needle" });
        Assert.InRange(SearchedBy(() => _shard.EnqueueMany("mail", 1000)), 1, MaxBytesPerEntry);
        _shard.FinishOperations();
        Assert.Equal($"done {Jobs}/{Jobs}/0", _shard.Replica.Operation(cancel));
    }

    [Fact]
    public void CheckingTheSelectedJobsAgainCountsAgainstTheBudget()
    {
        EnqueueLarge(Large with { IsDead = true });
        OperationId delete = _shard.Begin(BulkAction.Delete, new ModelFilter { Queue = "mail", PayloadContains = "needle" });
        while (!_shard.IsDone(delete))
            Assert.InRange(SearchedBy(() => _shard.Advance(0)), 0, MaxBytesPerEntry);
        Assert.Equal($"done {Jobs}/{Jobs}/0", _shard.Replica.Operation(delete));
    }

    private void EnqueueLarge(PlainJob job)
    {
        for (int enqueued = 0; enqueued < Jobs; enqueued += 10)
            _shard.EnqueueMany("mail", 10, job);
    }

    private long SearchedBy(Action applyEntry)
    {
        long before = _shard.Store.TextWork;
        applyEntry();
        return _shard.Store.TextWork - before;
    }
}
