using System.Buffers;
using System.Buffers.Binary;
using System.Collections.Concurrent;
using DotNext.IO;
using DotNext.Net.Cluster.Consensus.Raft.StateMachine;
using RaftQueue.Jobs;
using RaftQueue.MessagePack;
using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.PeerOnDotNext.Node;

/// <summary>
/// RaftQueue's job store as a DotNext state machine. Entries use RaftQueue's format, but their index is assigned on apply,
/// because DotNext reveals the index only after the append and also counts its own internal entries.
/// </summary>
/// <param name="directory">The snapshot directory.</param>
/// <param name="self">
/// Identifies this process. Only the results of commands that it submitted are kept for waiting requests.
/// </param>
/// <param name="snapshotEvery">
/// The number of entries between snapshots, or 0 for none. A snapshot contains all entries so far.
/// </param>
/// <param name="paddingMiB">
/// The size of the padding at the start of a snapshot. It has the transfer time of a large state, but costs nothing to restore.
/// </param>
internal sealed class JobState(DirectoryInfo directory, Incarnation self, int snapshotEvery, int paddingMiB)
    : SimpleStateMachine(directory)
{
    private const int MiB = 1 << 20;

    private readonly Lock _gate = new();
    private readonly ConcurrentDictionary<ulong, byte[]?> _results = [];
    private readonly ApplyOutput _output = new() { Local = self };
    private readonly List<byte[]> _entries = [];
    private JobStore _store = NewStore();

    /// <summary>Gets the job store's applied index and its state hash at that index.</summary>
    public (long Index, ulong Hash) Applied
    {
        get
        {
            lock (_gate)
                return (_store.AppliedIndex.Value, _store.StateHash);
        }
    }

    public void Expect(ulong request) => _results[request] = null;

    /// <summary>Removes and returns the result of a request's command, or null if it was not applied on this node.</summary>
    public byte[]? Take(ulong request) => _results.TryRemove(request, out byte[]? result) ? result : null;

    public bool CanLease(IReadOnlyList<byte[]> queues)
    {
        lock (_gate)
            return queues.Any(queue => _store.CanLease(queue, pullAheadMs: 0));
    }

    public bool TryWriteJob(JobId job, PooledBuffer into)
    {
        lock (_gate)
            return _store.TryWriteJob(job, withPayload: true, new MessagePackWriter(into));
    }

    protected override ValueTask<bool> ApplyAsync(LogEntry entry, CancellationToken token)
    {
        // DotNext's internal entries have no payload.
        if (!entry.TryGetPayload(out ReadOnlySequence<byte> payload) || payload.IsEmpty)
            return new(false);
        byte[] bytes = payload.ToArray();
        lock (_gate)
            Apply(bytes);
        if (snapshotEvery == 0)
            return new(false);
        _entries.Add(bytes);
        return new(_entries.Count % snapshotEvery == 0);
    }

    /// <summary>
    /// Writes all applied entries as the snapshot. No lock is needed, because DotNext applies no entries while it writes a
    /// snapshot.
    /// </summary>
    protected override async ValueTask PersistAsync(IAsyncBinaryWriter writer, CancellationToken token)
    {
        byte[] padding = new byte[MiB];
        for (int written = 0; written < paddingMiB; written++)
            await writer.Invoke(padding, token);
        byte[] length = new byte[sizeof(int)];
        foreach (byte[] entry in _entries)
        {
            BinaryPrimitives.WriteInt32LittleEndian(length, entry.Length);
            await writer.Invoke(length, token);
            await writer.Invoke(entry, token);
        }
    }

    protected override async ValueTask RestoreAsync(FileInfo snapshot, CancellationToken token)
    {
        await using FileStream file = snapshot.OpenRead();
        file.Position = (long)paddingMiB * MiB;
        Memory<byte> rest = new byte[file.Length - file.Position];
        await file.ReadExactlyAsync(rest, token);
        lock (_gate)
        {
            _store.Dispose();
            _store = NewStore();
            _entries.Clear();
            while (!rest.IsEmpty)
            {
                int length = BinaryPrimitives.ReadInt32LittleEndian(rest.Span);
                _entries.Add(rest.Slice(sizeof(int), length).ToArray());
                Apply(_entries[^1]);
                rest = rest[(sizeof(int) + length)..];
            }
        }
    }

    private static JobStore NewStore() => JobStore.Create(PageStore.Create(new PageStoreOptions()), default);

    private void Apply(byte[] entry)
    {
        Invariant.That(EntryHeader.TryRead(entry, out EntryHeader header), "a log entry is readable");
        _output.Clear();
        _store.Apply(header with { Index = _store.AppliedIndex.Next }, entry, _output);
        foreach (CommandResult result in _output.Results)
            _results.TryUpdate(result.RequestNumber, _output.Take(result), null);
    }
}
