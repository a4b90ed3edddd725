using System.Runtime.CompilerServices;
using RaftQueue.Consensus;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime.Tests;

/// <summary>Tests the read-ahead buffer of committed entries between the log and the state machine.</summary>
public sealed class EntryReadAheadTests
{
    private const int Entries = 20_000;

    [Fact]
    public void EachEntryIsReadOnceAndReturnedInOrderUpToTheCommitIndex()
    {
        var log = new MemoryLog(Entries);
        var ahead = new EntryReadAhead(log);
        long next = 1;
        for (int slice = 1; next <= Entries; slice++)
        {
            // Each round commits 70 more entries but takes only 60 from the read-ahead buffer, so entries remain buffered for the
            // next round.
            var committed = new LogIndex(Math.Min(Entries, slice * 70));
            Assert.True(ahead.TryRead(new LogIndex(next), committed));
            for (int i = 0; i < 60 && ahead.Take(committed) is { } entry; i++)
                Assert.Equal(next++, entry.Index.Value);
        }

        Assert.Null(ahead.Take(new LogIndex(Entries)));
        Assert.Equal(Entries, log.EntriesRead);
    }

    [Fact]
    public void EntriesCoveredByACheckpointAreDiscarded()
    {
        var log = new MemoryLog(Entries);
        var ahead = new EntryReadAhead(log);
        Assert.True(ahead.TryRead(new LogIndex(1), new LogIndex(500)));
        Assert.Equal(1, ahead.Take(new LogIndex(500))!.Index.Value);
        Assert.True(ahead.TryRead(new LogIndex(400), new LogIndex(500)));
        Assert.Equal(400, ahead.Take(new LogIndex(500))!.Index.Value);
        Assert.False(ahead.TryRead(new LogIndex(Entries + 5), new LogIndex(Entries + 9)));
        Assert.Null(ahead.Take(new LogIndex(Entries + 9)));
    }

    /// <summary>
    /// The buffer must drop its reference to a returned entry, because an entry can be megabytes in size and an idle shard would
    /// retain it indefinitely.
    /// </summary>
    [Fact]
    public void TheLastEntryThatWasTakenIsNotKept()
    {
        var log = new MemoryLog(Entries);
        var ahead = new EntryReadAhead(log);
        WeakReference last = TakeLast(ahead);
        GC.Collect();
        Assert.False(last.IsAlive);
        Assert.True(ahead.TryRead(new LogIndex(4), new LogIndex(5)));
        Assert.Equal(4, ahead.Take(new LogIndex(5))!.Index.Value);
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static WeakReference TakeLast(EntryReadAhead ahead)
    {
        Assert.True(ahead.TryRead(new LogIndex(1), new LogIndex(3)));
        for (int i = 0; i < 2; i++)
            Assert.NotNull(ahead.Take(new LogIndex(3)));
        return new WeakReference(ahead.Take(new LogIndex(3)));
    }

    private sealed class MemoryLog(int entries) : IStoredLog
    {
        public int EntriesRead { get; private set; }

        public LogIndex FirstIndex => new(1);

        public LogIndex LastIndex => new(entries);

        public Term? TermAt(LogIndex index) => new Term(1);

        public int Read(LogIndex from, LogIndex to, long maxBytes, List<LogEntry> into)
        {
            int count = 0;
            for (LogIndex index = from; index <= to && index <= LastIndex && maxBytes > 0; index = index.Next, count++)
            {
                var entry = LogEntry.TermStart(new ShardId(0), new Term(1), index, 1_700_000_000_000);
                maxBytes -= entry.SizeBytes;
                into.Add(entry);
            }

            EntriesRead += count;
            return count;
        }
    }
}
