using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// Subscribes another shard to jobs in this shard that its jobs depend on, or ends such subscriptions:
/// <c>[ envelope, [ shard, [ dependency, … ], mode ] ]</c>. Each <see cref="Dependency"/> has a subscription number.
/// </summary>
public ref struct AwaitCommand
{
    private const int RequiredFields = 2;
    private const int RequiredContentFields = 3;
    private const ulong MaxNumber = (1UL << 52) - 1;

    public CommandEnvelope Envelope;

    private MessagePackReader _dependencies;
    private int _remaining;

    /// <summary>The subscribing shard.</summary>
    public ShardId Shard { get; private set; }

    public AwaitMode Mode { get; private set; }

    /// <summary>
    /// Writes the command without its envelope (the header that holds the idempotency key), which is added when the message is
    /// sent to the other shard.
    /// </summary>
    public static void WriteContent(
        in MessagePackWriter writer,
        ShardId shard,
        ReadOnlySpan<Dependency> dependencies,
        AwaitMode mode
    )
    {
        writer.WriteRecordHeader(RequiredContentFields);
        writer.WriteInt64(shard.Value);
        writer.WriteArrayHeader(dependencies.Length);
        foreach (Dependency dependency in dependencies)
            dependency.Write(writer);
        writer.WriteInt64((byte)mode);
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out AwaitCommand command)
    {
        AwaitCommand read = default;
        bool isRead =
            CommandEnvelope.TryBegin(body, RequiredFields, out MessagePackReader reader, out int rest, out read.Envelope)
            && TryReadContent(ref reader, ref read)
            && reader.TryEndRecord(rest);
        command = read;
        return isRead;
    }

    internal static bool TryReadContent(scoped ref MessagePackReader reader, scoped ref AwaitCommand command)
    {
        if (!reader.TryReadRecordHeader(RequiredContentFields, out int contentRest))
            return false;
        if (!reader.TryReadInt32(out int shard) || shard is < 0 or > ushort.MaxValue)
            return false;
        if (!reader.TryReadArrayHeader(out int count) || count is < 1 or > JobLimits.MaxDependencies)
            return false;
        command.Shard = new ShardId((ushort)shard);
        command._dependencies = reader;
        command._remaining = count;
        for (int i = 0; i < count; i++)
        {
            if (!Dependency.TryRead(ref reader, out Dependency dependency) || dependency.Number is 0 or > MaxNumber)
                return false;
        }

        bool isRead = reader.TryReadEnum(out AwaitMode mode);
        command.Mode = mode;
        return isRead && reader.TryEndRecord(contentRest);
    }

    public bool TryNext(out Dependency dependency)
    {
        dependency = default;
        if (_remaining-- <= 0)
            return false;
        Invariant.That(Dependency.TryRead(ref _dependencies, out dependency), "the command was already validated");
        return true;
    }
}
