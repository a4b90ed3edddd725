using RaftQueue.Consensus;
using RaftQueue.Primitives;
using RaftQueue.Storage;
using RaftQueue.TestKit;

namespace RaftQueue.Harness.Tests;

public sealed class LogArchiveTests : IDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("raftqueue-archive-").FullName;
    private readonly FakeClock _clock = new();
    private readonly LogArchive _archive;

    public LogArchiveTests() => _archive = new(new Dictionary<int, string> { [1] = DirectoryOf(1), [2] = DirectoryOf(2) });

    public void Dispose()
    {
        _archive.Dispose();
        Directory.Delete(_root, recursive: true);
    }

    [Fact]
    public void ALogIsCompleteAfterItsSegmentsWereReused()
    {
        LogEntry[] log = [.. Enumerable.Range(1, 60).Select(index => Entry(1 + (index / 7), index))];
        using (WriteAheadLog wal = Open(1))
        {
            foreach (LogEntry entry in log)
            {
                Append(wal, entry);
                _archive.ReadCompleted();
                wal.Release(default, entry.Index.Previous);
            }
        }

        Assert.False(File.Exists(Path.Combine(DirectoryOf(1), "wal", "000000000001.seg")));
        _archive.ReadAll();
        Assert.Equal(Names(log), Names(_archive.LogThrough(default, log[^1].Index, log[^1].Term)));
        Assert.Null(_archive.Finding);
    }

    [Fact]
    public void EntriesThatWereNeverCommittedAreLeftOut()
    {
        Write(1, Entry(1, 1), Entry(1, 2), Entry(1, 3));
        Write(2, Entry(1, 1), Entry(2, 2), Entry(2, 3));
        Assert.Equal("1/1 2/2 2/3", Names(_archive.LogThrough(default, new LogIndex(3), new Term(2))));
        Assert.Null(_archive.Finding);
        Assert.Throws<IOException>(() => _archive.LogThrough(default, new LogIndex(4), new Term(2)));
    }

    [Theory]
    [InlineData(1, 5)]
    [InlineData(2, 0)]
    public void LogsThatDifferUpToTheSameEntryAreReported(long firstTerm, long timestampMs)
    {
        Write(1, Entry(1, 1), Entry(2, 2));
        Write(2, Entry(firstTerm, 1), Entry(2, 2, timestampMs));
        Assert.Equal("P10: the logs of nodes 1 and 2 differ at entry 2/2 of shard 0", _archive.Finding);
    }

    private static LogEntry Entry(long term, long index, long timestampMs = 0) =>
        LogEntry.TermStart(default, new Term(term), new LogIndex(index), timestampMs);

    private static string Names(IEnumerable<LogEntry> log) => string.Join(' ', log);

    private string DirectoryOf(int node) => Path.Combine(_root, $"node{node}");

    private WriteAheadLog Open(int node)
    {
        var wal = WriteAheadLog.Open(SystemDisk.Create(), _clock, DirectoryOf(node), new WalOptions { SegmentBytes = 64 * 1024 });
        wal.Attach(new NoListener(), static () => { }, static () => { });
        return wal;
    }

    private void Append(WriteAheadLog wal, params LogEntry[] entries)
    {
        wal.Append(default, entries);
        while (wal.DurableIndex(default) < entries[^1].Index)
        {
            wal.RunOnce();
            wal.Preparation.RunOnce();
            _clock.AdvanceMs(100);
        }
    }

    private void Write(int node, params LogEntry[] entries)
    {
        using (WriteAheadLog wal = Open(node))
            Append(wal, entries);
        _archive.ReadAll();
    }

    private sealed class NoListener : IWalListener
    {
        public void Persisted(ShardId shard, LogIndex index, Term term) { }

        public void HardStatePersisted(ShardId shard, HardState state) { }

        public void DiskFullChanged(bool full) { }
    }
}
