using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>Applies commands to a shard that belongs to no cluster, each in an entry that no log contains.</summary>
internal sealed class OfflineShard(JobStore store) : IDisposable
{
    // The origin of the commands. A command produces a result only if it has the output's origin.
    private static readonly Incarnation Origin = new(1);

    private readonly ApplyOutput _output = new() { Local = Origin };

    public delegate void BodyWriter(MessagePackWriter writer);

    public JobStore Store => store;

    /// <summary>The timestamp of the following entries, in Unix ms.</summary>
    public long NowMs { get; set; } = store.LastTimestampMs;

    /// <summary>The encoded result of the last command.</summary>
    public ReadOnlySpan<byte> Result
    {
        get
        {
            ReadOnlySpan<byte> body = default;
            bool isRead =
                CommandResultReader.TryRead(_output.Encoded(_output.Results[0]), out CommandResultReader result)
                && result.Body.TryReadRaw(out body);
            Invariant.That(isRead, "the result of a command can be read");
            return body;
        }
    }

    /// <summary>Applies an entry without commands, which raises the cluster version if it is lower than the given one.</summary>
    public void ApplyEmpty(byte clusterVersion = ClusterVersions.None) => Apply(new byte[EntryHeader.Size], 0, clusterVersion);

    /// <summary>Applies a command that must succeed.</summary>
    public void Apply(CommandType type, BodyWriter write)
    {
        using var body = new PooledBuffer();
        write(new MessagePackWriter(body));
        Invariant.That(TryApply(type, body.WrittenSpan), "a command that reconciles the shards succeeds");
    }

    public bool TryApply(CommandType type, ReadOnlySpan<byte> body)
    {
        // The index serves as the request number, because it also exceeds the numbers of any earlier reconciliation.
        var frame = new CommandFrame((ushort)type, Origin, (ulong)store.AppliedIndex.Next.Value, body);
        byte[] entry = new byte[EntryHeader.Size + frame.Size];
        frame.Write(entry.AsSpan(EntryHeader.Size));
        Apply(entry, 1, ClusterVersions.None);
        return _output.Codes[0] == ResultCode.Ok;
    }

    public void Dispose() => _output.Dispose();

    private void Apply(byte[] entry, int commands, byte clusterVersion)
    {
        var header = new EntryHeader(
            EntryHeader.CurrentFormat,
            clusterVersion,
            store.Shard,
            commands,
            store.AppliedTerm,
            store.AppliedIndex.Next,
            NowMs,
            entry.Length - EntryHeader.Size
        );
        header.Seal(entry);
        _output.Clear();
        store.Apply(header, entry, _output);
    }
}
