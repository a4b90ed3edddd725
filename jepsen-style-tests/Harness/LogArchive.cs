using RaftQueue.Consensus;
using RaftQueue.Primitives;
using RaftQueue.Storage;

namespace RaftQueue.Harness;

/// <summary>
/// Keeps every entry that the nodes' segments have held, so that a log can be checked from its first entry after checkpoints have
/// replaced its beginning. In Raft, an index and a term identify an entry and all entries before it. Thread-safe.
/// </summary>
/// <param name="directories">The data directory of each node, by its id.</param>
internal sealed class LogArchive(IReadOnlyDictionary<int, string> directories) : IDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(100);

    private readonly ManualResetEventSlim _stop = new();
    private readonly ReadOnlyDisk _disk = new();
    private readonly Lock _gate = new();
    private readonly Dictionary<(ShardId, LogIndex, Term), (LogEntry Entry, Term PreviousTerm, int Node)> _entries = [];
    private readonly Dictionary<string, int> _readOffsets = [];
    private Task? _following;

    public LogArchive(Cluster cluster)
        : this(cluster.All.ToDictionary(node => node.Id, node => node.DataDirectory)) { }

    /// <summary>Describes the first two different entries with the same index and term, or is null if there are none.</summary>
    public string? Finding { get; private set; }

    /// <summary>Keeps reading the segments that running nodes complete, until the archive is disposed.</summary>
    public void Follow() =>
        _following = Task.Factory.StartNew(
            () =>
            {
                while (!_stop.Wait(Interval))
                    ReadCompleted();
            },
            CancellationToken.None,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default
        );

    public void Dispose()
    {
        _stop.Set();
        _following?.GetAwaiter().GetResult();
        _stop.Dispose();
    }

    /// <summary>Reads all but each node's newest segment, which checkpoints never discard.</summary>
    public void ReadCompleted()
    {
        lock (_gate)
        {
            foreach ((int node, string directory) in directories)
            {
                foreach (string path in SegmentsIn(directory).SkipLast(1))
                    _readOffsets[path] = Read(node, path, _readOffsets.GetValueOrDefault(path, SegmentHeader.Size));
            }
        }
    }

    /// <summary>Reads all segments of the nodes, which must be stopped.</summary>
    public void ReadAll()
    {
        lock (_gate)
        {
            foreach ((int node, string directory) in directories)
            {
                foreach (string path in SegmentsIn(directory))
                    Read(node, path, SegmentHeader.Size);
            }
        }
    }

    /// <summary>Returns the log that ends with the given entry.</summary>
    /// <exception cref="IOException">An entry was discarded by every node before it was read.</exception>
    public List<LogEntry> LogThrough(ShardId shard, LogIndex index, Term term)
    {
        var log = new List<LogEntry>();
        lock (_gate)
        {
            for (; index.Value > 0; index = index.Previous)
            {
                if (!_entries.TryGetValue((shard, index, term), out var found))
                    throw new IOException($"The log cannot be checked: no segment had entry {term}/{index} of shard {shard}.");
                log.Add(found.Entry);
                term = found.PreviousTerm;
            }
        }

        log.Reverse();
        return log;
    }

    private static IEnumerable<string> SegmentsIn(string directory) =>
        Directory.Exists(WalFormat.WalDirectory(directory))
            ? Directory.GetFiles(WalFormat.WalDirectory(directory), $"*{WalFormat.SegmentSuffix}").Order(StringComparer.Ordinal)
            : [];

    /// <summary>Adds the intact batches from an offset on, and returns the offset at which they end.</summary>
    private int Read(int node, string path, int offset)
    {
        try
        {
            using IDiskFile file = _disk.Open(path, create: false);
            var reader = new SegmentReader(file, SegmentHeader.SequenceOf(Path.GetFileName(path))!.Value);
            for (; reader.HeaderAt(offset) is { } batch && reader.IsDataIntact(batch); offset = batch.End.Offset)
                Add(node, batch, reader.DataOf(batch));
        }
        catch (IOException) when (!File.Exists(path))
        {
            // The node has just discarded the segment. LogThrough fails if no other segment has its entries.
        }

        return offset;
    }

    private void Add(int node, BatchHeader batch, ReadOnlySpan<byte> data)
    {
        foreach (BatchRecord record in batch.Records)
        {
            Term previous = record.Term;
            for (int i = 0; i < record.Count; i++)
            {
                if (
                    !EntryHeader.TryRead(data, out EntryHeader header)
                    || !LogEntry.TryParse(data[..(EntryHeader.Size + header.Length)].ToArray(), out LogEntry? entry)
                )
                    throw new IOException($"Node {node} has an invalid entry in the intact batch at {batch.Position}.");
                Add(node, entry, previous);
                previous = entry.Term;
                data = data[entry.SizeBytes..];
            }
        }
    }

    private void Add(int node, LogEntry entry, Term previous)
    {
        (ShardId, LogIndex, Term) key = (entry.Header.Shard, entry.Index, entry.Term);
        if (_entries.TryAdd(key, (entry, previous, node)))
            return;
        (LogEntry first, Term firstPrevious, int firstNode) = _entries[key];
        if (firstPrevious != previous || !first.Bytes.Span.SequenceEqual(entry.Bytes.Span))
            Finding ??= $"P10: the logs of nodes {firstNode} and {node} differ at entry {entry} of shard {entry.Header.Shard}";
    }
}
