using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Bulk;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.Tests;

/// <summary>Tests listings in the order of the states. The model tests read them while jobs change at random.</summary>
public sealed class StateOrderTests : IDisposable
{
    private readonly Shard _shard = new(new Replica(checkReads: false));

    public void Dispose() => _shard.Dispose();

    private static ModelFilter In(JobState state) => new() { Queue = "q", States = [state] };

    /// <summary>Adds jobs in a state, and returns them in the order in which they are listed.</summary>
    private List<JobId> Fill(JobState state, int count)
    {
        List<JobId> ids = [];
        for (; count > 0; count -= 1_000)
        {
            var job = new PlainJob { DelayMs = state == JobState.Scheduled ? 1_000_000 : null };
            ids.AddRange(_shard.Enqueue("q", [.. Enumerable.Repeat(job, Math.Min(count, 1_000))]));
            if (state is JobState.Scheduled or JobState.Ready)
                continue;
            List<LeaseToken> leases = _shard.Lease("q", maxJobs: 1_000, leaseMs: 1_000_000);
            if (state == JobState.Succeeded)
                _shard.Run(CommandType.Ack, Bodies.Ack(leases));
            else if (state == JobState.Dead)
                _shard.Run(CommandType.Nack, Bodies.Nack(leases, dead: true));
        }

        if (state.IsFinished())
            ids.Reverse();
        return ids;
    }

    private List<ulong> Rest(ModelFilter filter, string? cursor)
    {
        List<ulong> all = [];
        do
        {
            (List<ulong> jobs, cursor, bool isLost) = _shard.Store.Walk(filter, cursor, 7);
            Assert.False(isLost);
            all.AddRange(jobs);
        } while (cursor is not null);
        return all;
    }

    private void Remove(JobState state, IEnumerable<JobId> ids)
    {
        var filter = new ModelFilter { Ids = [.. ids] };
        if (state == JobState.Leased)
            _shard.Run(CommandType.Ack, Bodies.Ack([.. _shard.Tokens.Where(lease => ids.Contains(lease.Job))]));
        else if (!state.IsFinished())
            _shard.Run(CommandType.Bulk, Bodies.Bulk(BulkAction.Cancel, filter));
        _shard.Run(CommandType.Bulk, Bodies.Bulk(BulkAction.Delete, filter));
        Assert.All(ids, id => Assert.Equal("none", _shard.Text(id)));
    }

    public static TheoryData<JobState> States =>
        [JobState.Ready, JobState.Scheduled, JobState.Leased, JobState.Succeeded, JobState.Dead];

    [Theory]
    [MemberData(nameof(States))]
    public void APageReadsOnlyItsJobs(JobState state)
    {
        List<JobId> ids = Fill(state, 10_000);
        long before = _shard.Store.ProgressCounter;
        Assert.Equal(ids[..50].Select(id => id.Sequence), _shard.Store.Walk(In(state), null, 50).Jobs);
        Assert.InRange(_shard.Store.ProgressCounter - before, 50, 200);
    }

    [Theory]
    [MemberData(nameof(States))]
    public void AListingContinuesAfterTheJobsAroundItsCursorAreDeleted(JobState state)
    {
        List<JobId> ids = Fill(state, 40);
        string? cursor = _shard.Store.Walk(In(state), null, 10).Next;
        Remove(state, ids[5..20]);
        Assert.Equal(ids[20..].Select(id => id.Sequence), Rest(In(state), cursor));
    }

    [Fact]
    public void AListingOfReadyJobsContinuesAfterWorkersHavePassedItsCursor()
    {
        List<JobId> ids = Fill(JobState.Ready, 40_000);
        string? cursor = _shard.Store.Walk(In(JobState.Ready), null, 10).Next;
        for (int i = 0; i < 39; i++)
            _shard.Run(CommandType.Ack, Bodies.Ack(_shard.Lease("q", maxJobs: 1_000)));
        Assert.Equal(ids[39_000..].Select(id => id.Sequence), Rest(In(JobState.Ready), cursor));
    }

    [Fact]
    public void AfterTooManyChangesOnlyACursorWhoseJobIsUnchangedContinues()
    {
        List<JobId> kept = Fill(JobState.Dead, 20);
        string? unchanged = _shard.Store.Walk(In(JobState.Dead), null, 5).Next;
        string? deleted = _shard.Store.Walk(In(JobState.Dead), null, 2).Next;
        Remove(JobState.Dead, [kept[2]]);
        for (int i = 0; i < 17; i++)
        {
            _shard.Enqueue("other", [.. Enumerable.Repeat(new PlainJob(), 1_000)]);
            _shard.Run(CommandType.Nack, Bodies.Nack(_shard.Lease("other", maxJobs: 1_000), dead: true));
        }

        _shard.Run(CommandType.Redrive, Bodies.Operation("other"));
        _shard.FinishOperations();
        Assert.True(_shard.Store.Walk(In(JobState.Dead), deleted, 5).IsLost);
        Assert.Equal(kept[5..].Select(id => id.Sequence), Rest(In(JobState.Dead), unchanged));
    }

    [Fact]
    public void AnInventedCursorShowsNoJobOfAnotherQueue()
    {
        List<ulong> own = [.. Fill(JobState.Ready, 3).Select(id => id.Sequence)];
        List<JobId> others = _shard.Enqueue("secret", new PlainJob(), new PlainJob(), new PlainJob { DelayMs = 1_000 });
        var filter = new ModelFilter { Queue = "q" };
        string queue = _shard.Store.Walk(filter, null, 1).Next!.Split('.')[0];
        foreach (JobId other in others.Append(others[0] with { Slot = 12_345_678 }))
        {
            for (int part = 0; part <= QueueWalk.Parts; part++)
            {
                string cursor = $"{queue}.{part}.1.{other.Sequence}.{other.Slot}.{_shard.Store.AppliedIndex}.0";
                Assert.Subset(own.ToHashSet(), _shard.Store.Walk(filter, cursor, 100).Jobs.ToHashSet());
            }
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void ASearchVisitsOnlyItsQueueAndFindsJobsThatChangeMeanwhile(bool changesPriority)
    {
        for (int i = 0; i < 40; i++)
            _shard.Enqueue("big", [.. Enumerable.Repeat(new PlainJob(), 1_000)]);
        JobId due = _shard.Enqueue("q", new PlainJob { DelayMs = 5, Priority = 9 })[0];
        List<JobId> ids = [due, .. Fill(JobState.Ready, 9_000)];
        var filter = new ModelFilter { Queue = "q" };
        var search = new ShardSearch(newestWanted: null);
        long before = _shard.Store.ProgressCounter;
        HashSet<ulong> found = [.. _shard.Store.Step(search, filter)];
        _shard.Advance(10);
        if (changesPriority)
            _shard.Run(CommandType.Change, Bodies.Change(ids[^1], ChangedFields.Priority, new PlainJob { Priority = 9 }));
        while (!search.IsDone)
            found.UnionWith(_shard.Store.Step(search, filter));
        Assert.Equal(ids.Select(id => id.Sequence), found.Order());
        Assert.Equal(changesPriority, _shard.Store.ProgressCounter - before > 20_000);
    }
}
