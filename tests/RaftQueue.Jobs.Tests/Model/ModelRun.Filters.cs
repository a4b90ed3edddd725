using System.Runtime.InteropServices;
using RaftQueue.Checkers.Model;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.TestKit;

namespace RaftQueue.Jobs.Tests.Model;

/// <summary>Generates job filters, and compares the listings that they produce with the reference model.</summary>
public sealed partial class ModelRun
{
    private readonly List<OpenListing> _listings = [];

    private void ContinueListings(Choices choices)
    {
        JobStore[] stores = [_local.Store, _follower.Store];
        if (_listings.Count < 2)
            _listings.Add(new OpenListing(choices.OneIn(2) ? new ModelFilter() : Filter(choices), 1 + choices.Below(3), stores));
        _listings.RemoveAll(listing => choices.OneIn(2) && listing.ReadPage(choices.Of(stores)));
    }

    private ModelFilter Filter(Choices choices)
    {
        ModelFilter filter = HasSafeDefaults ? WithScheduleAndFailure(BasicFilter(choices), choices) : BasicFilter(choices);
        return filter with
        {
            PayloadContains = choices.OneIn(5) ? choices.Of("1", "2", "\"K\": ", "z\":") : null,
            ErrorContains = choices.OneIn(8) ? choices.Of("BOOM", "such host", "dependency") : null,
            HoldsGroup = HasSafeDefaults && choices.OneIn(12),
            HasUnreadMessages = HasSafeDefaults && choices.OneIn(16),
            Parent = choices.OneIn(8) ? AnyJob(choices) : null,
            Ids = choices.OneIn(8) ? [AnyJob(choices), AnyJob(choices), AnyJob(choices) with { Shard = new ShardId(1) }] : [],
        };
    }

    private ModelFilter WithScheduleAndFailure(ModelFilter filter, Choices choices) =>
        filter with
        {
            Schedule = choices.OneIn(16) ? "s" : null,
            FailedAfter = choices.OneIn(12) ? _now - choices.Of(0, 300, 2000, 20_000) : null,
            FailedBefore = choices.OneIn(12) ? _now - choices.Of(0, 300, 2000) : null,
            NotFailedSince = choices.OneIn(6) ? _now - choices.Of(0, 300, 2000) : null,
        };

    private ModelFilter BasicFilter(Choices choices) =>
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
    /// Lists the jobs that match the filter and verifies that each is found exactly once, however many calls the listing takes.
    /// It lists them both through the indexes and by scanning all job records.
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
            .. MemoryMarshal
                .Cast<byte, ListedJob>(found.WrittenSpan)
                .ToArray()
                .Where(IsListed)
                .Select(job => job.Sequence)
                .Order(),
        ];

        // A search through the indexes leaves the text conditions to the read of each job.
        bool IsListed(ListedJob job)
        {
            if (from != 0 || !filter.Encoded().HasText)
                return true;
            using var view = new PooledBuffer();
            var id = new JobId(job.Sequence, _local.Store.Shard, job.Slot);
            return _local.Store.TryWriteListed(filter.Encoded(), id, default, new MessagePackWriter(view));
        }

        Assert.True(
            expected.SequenceEqual(actual),
            $"{filter} should match {string.Join(' ', expected)}, but found {string.Join(' ', actual)}"
        );
    }
}
