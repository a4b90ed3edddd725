using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.Commands;

/// <summary>
/// Subscribes another shard to jobs in this shard that its jobs depend on: <c>[ envelope, [ shard, dependency, … ] ]</c>. Each
/// dependency has a subscription number (see <see cref="DependencyList"/>).
/// </summary>
public ref struct AwaitCommand
{
    private const int FieldCount = 2;
    private const ulong MaxNumber = (1UL << 52) - 1;

    public CommandEnvelope Envelope;

    private MessagePackReader _rest;
    private int _remaining;

    /// <summary>The subscribing shard.</summary>
    public ShardId Shard { get; private set; }

    /// <summary>
    /// Writes the command without its envelope (the header that holds the idempotency key), which is added when the message is
    /// sent to the other shard.
    /// </summary>
    public static void WriteContent(in MessagePackWriter writer, ShardId shard, ReadOnlySpan<Dependency> dependencies)
    {
        writer.WriteArrayHeader(dependencies.Length + 1);
        writer.WriteInt64(shard.Value);
        foreach (Dependency dependency in dependencies)
            dependency.Write(writer);
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out AwaitCommand command)
    {
        command = default;
        if (!CommandEnvelope.TryReadStart(body, FieldCount, out MessagePackReader reader, out command.Envelope))
            return false;
        if (!reader.TryReadArrayHeader(out int count) || count is < 2 or > JobLimits.MaxDependencies + 1)
            return false;
        if (!reader.TryReadInt32(out int shard) || shard is < 0 or > ushort.MaxValue)
            return false;
        command.Shard = new ShardId((ushort)shard);
        command._rest = reader;
        command._remaining = count - 1;
        for (int i = 1; i < count; i++)
        {
            if (!DependencyList.TryReadOne(ref reader, out Dependency dependency) || dependency.Number is 0 or > MaxNumber)
                return false;
        }

        return true;
    }

    public bool TryNext(out Dependency dependency)
    {
        dependency = default;
        if (_remaining-- <= 0)
            return false;
        Invariant.That(DependencyList.TryReadOne(ref _rest, out dependency), "the command was already validated");
        return true;
    }
}
