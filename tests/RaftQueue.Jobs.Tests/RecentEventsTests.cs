using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Jobs.Views;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.Tests;

/// <summary>Tests the job state change events that a shard keeps for clients that watch a queue.</summary>
public sealed class RecentEventsTests : IDisposable
{
    private static readonly EventPosition Start = EventPosition.EndOf(LogIndex.Zero);

    private readonly Shard _shard = new();

    public void Dispose() => _shard.Dispose();

    [Fact]
    public void EachStateChangeIsReportedOnceInOrder()
    {
        _shard.Enqueue("a", new PlainJob { MaxAttempts = 2, KeepMs = 10 }, new PlainJob());
        List<LeaseToken> first = _shard.Lease("a");
        _shard.Run(CommandType.Nack, Bodies.Nack(first, delayMs: 5));
        _shard.Advance(5);
        _shard.Run(CommandType.Ack, Bodies.Ack(_shard.Lease("a", maxJobs: 2)));
        _shard.Advance(20); // The first job is removed, which produces no event.
        Assert.Equal(
            [
                "0 -ready",
                "1 -ready",
                "0 ready-leased",
                "0 leased-scheduled",
                "0 scheduled-ready",
                "1 ready-leased",
                "0 ready-leased",
                "1 leased-succeeded",
                "0 leased-succeeded",
            ],
            Describe(Start)
        );
    }

    [Fact]
    public void DeletingAnUnfinishedJobReportsNoNewState()
    {
        _shard.Enqueue("a", new PlainJob(), new PlainJob { DelayMs = 1_000 });
        _shard.Run(CommandType.Purge, Bodies.Operation("a"));
        _shard.Enqueue("b", new PlainJob());
        Assert.Equal(
            ["0 -ready", "1 -scheduled", "2 -ready"],
            Describe(Start).Where(text => text.Contains(" -", StringComparison.Ordinal))
        );
        Assert.Equal(["0 ready-", "1 scheduled-"], Describe(Start).Where(text => text.EndsWith('-')).Order());
    }

    [Fact]
    public void UnblockingTheNextJobOfAGroupIsReported()
    {
        _shard.Enqueue("a", new PlainJob { Group = "g" }, new PlainJob { Group = "g" });
        _shard.Run(CommandType.Ack, Bodies.Ack(_shard.Lease("a")));
        Assert.Equal(["0 -ready", "1 -blocked", "0 ready-leased", "1 blocked-ready", "0 leased-succeeded"], Describe(Start));
    }

    [Fact]
    public void AWatcherCanResumeAfterAnyEvent()
    {
        _shard.Enqueue("a", [.. Enumerable.Range(0, 700).Select(_ => new PlainJob())]);
        _shard.Lease("a", maxJobs: 700);
        JobEvent[] all = Read(Start);
        Assert.Equal(1_400, all.Length);
        foreach (int at in new[] { 0, 1, 255, 699, 700, 1_398, 1_399 })
            Assert.Equal(all[(at + 1)..], Read(all[at].Position));
    }

    [Fact]
    [Trait("Category", "Long")]
    public void DiscardedEventsAreReportedAsAGap()
    {
        JobId[] ids =
        [
            .. Enumerable
                .Range(0, 40)
                .SelectMany(_ => _shard.Enqueue("a", [.. Enumerable.Range(0, 1_000).Select(_ => new PlainJob())])),
        ];
        var into = new JobEvent[1];
        Assert.Equal(1, _shard.Store.CopyEvents(into, Start, out EventPosition known));
        Assert.True(Start < known && known < into[0].Position);
        Assert.Equal(32_768, Read(known).Length);
        Assert.Equal(ids[^1], Read(known)[^1].Job);

        _shard.Replica.Reopen();
        Assert.Equal(0, _shard.Store.CopyEvents(into, Start, out known));
        Assert.Equal(EventPosition.EndOf(_shard.Store.AppliedIndex), known);
    }

    [Fact]
    [Trait("Category", "Long")]
    public void TheEventsOfOtherQueuesNeitherReachAWatcherNorCauseItAGap()
    {
        byte[] quiet = [.. "quiet"u8];
        var into = new JobEvent[2];
        _shard.Enqueue("quiet", new PlainJob());
        EventPosition seen = EventPosition.EndOf(_shard.Store.AppliedIndex);
        for (int i = 0; i < 33; i++)
            _shard.Enqueue("busy", [.. Enumerable.Repeat(new PlainJob(), 1_000)]);
        Assert.Equal((0, seen), (_shard.Store.CopyEvents(into, seen, out EventPosition known, quiet), known));
        Assert.Equal((0, true), (_shard.Store.CopyEvents(into, Start, out known, quiet), Start < known));

        seen = EventPosition.EndOf(_shard.Store.AppliedIndex);
        _shard.Enqueue("busy", new PlainJob(), new PlainJob());
        JobId id = _shard.Enqueue("quiet", new PlainJob())[0];
        Assert.Equal((1, id), (_shard.Store.CopyEvents(into, seen, out _, quiet), into[0].Job));

        _shard.Replica.Reopen();
        Assert.Equal((0, true), (_shard.Store.CopyEvents(into, seen, out known, quiet), seen < known));
    }

    private JobEvent[] Read(EventPosition after)
    {
        var events = new JobEvent[40_000];
        return events[.._shard.Store.CopyEvents(events, after, out _)];
    }

    private string[] Describe(EventPosition after) =>
        [.. Read(after).Select(jobEvent => $"{jobEvent.Job.Sequence - 1} {jobEvent.From?.Text()}-{jobEvent.To?.Text()}")];
}
