using System.Text;
using RaftQueue.Checkers.Model;
using RaftQueue.Consensus;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Harness.Tests;

/// <summary>
/// Builds the log of one shard, with one command in each entry after the first. The entry at index n has a timestamp of n
/// seconds.
/// </summary>
internal sealed class ShardLogBuilder
{
    private readonly List<LogEntry> _entries = [TermStart(1, 1)];

    /// <summary>The log built so far, keyed by node id, as if nodes 1 and 2 both had it.</summary>
    public IReadOnlyDictionary<int, IReadOnlyList<LogEntry>> Nodes =>
        new Dictionary<int, IReadOnlyList<LogEntry>> { [1] = _entries, [2] = _entries };

    /// <summary>Returns an entry that starts a term. It sets the cluster version, so it can be the first of a log.</summary>
    public static LogEntry TermStart(long term, long index)
    {
        byte[] entry = LogEntry.TermStart(default, new Term(term), new LogIndex(index), 0).Bytes.ToArray();
        return LogEntry.Seal(default, new Term(term), new LogIndex(index), 1_000 * index, entry, 1, ClusterVersions.Newest);
    }

    /// <summary>Appends an enqueue of one job to queue q and returns its index.</summary>
    public int Enqueue(string payload, string mark)
    {
        using var body = new PooledBuffer();
        var writer = new MessagePackWriter(body);
        EnqueueCommand.WriteStart(writer, default, "q"u8, single: true, jobCount: 1);
        new PlainJob { Payload = payload, Headers = ["traceparent", mark] }.Write(writer);
        return Add(CommandType.Enqueue, body.WrittenSpan);
    }

    /// <summary>Appends a request to lease one job from queue q for 10 s and returns its index.</summary>
    public int Lease(string worker)
    {
        using var body = new PooledBuffer();
        var writer = new MessagePackWriter(body);
        LeaseCommand.WriteStart(writer, default, queueCount: 1);
        writer.WriteString("q");
        LeaseCommand.WriteEnd(
            writer,
            maxJobs: 1,
            leaseMs: 10_000,
            Encoding.UTF8.GetBytes(worker),
            pullAheadMs: 0,
            maxBytes: 1_000_000
        );
        return Add(CommandType.Lease, body.WrittenSpan);
    }

    private int Add(CommandType type, ReadOnlySpan<byte> body)
    {
        var frame = new CommandFrame((ushort)type, new Incarnation(7), (ulong)_entries.Count, body);
        byte[] entry = new byte[EntryHeader.Size + frame.Size];
        frame.Write(entry.AsSpan(EntryHeader.Size));
        int index = _entries.Count + 1;
        new EntryHeader(
            EntryHeader.CurrentFormat,
            ClusterVersions.Newest,
            default,
            1,
            new Term(1),
            new LogIndex(index),
            1_000L * index,
            frame.Size
        ).Seal(entry);
        Assert.True(LogEntry.TryParse(entry, out LogEntry? parsed));
        _entries.Add(parsed);
        return index;
    }
}
