using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>
/// Enqueues past occurrences of a schedule, all or none: <c>[ envelope, name, tag, [ time, … ] ]</c>. The result is a
/// <see cref="BackfillView"/>.
/// </summary>
public ref struct BackfillCommand
{
    private const int RequiredFields = 4;

    public CommandEnvelope Envelope;
    public ReadOnlySpan<byte> Name;

    /// <summary>The entity tag of the definition from which the times were computed.</summary>
    public long Tag;

    /// <summary>The occurrences in Unix ms, which are strictly increasing.</summary>
    public long[] Times;

    public static void Write(
        in MessagePackWriter writer,
        in CommandEnvelope envelope,
        ReadOnlySpan<byte> name,
        long tag,
        ReadOnlySpan<long> times
    )
    {
        envelope.WriteStart(writer, RequiredFields);
        writer.WriteString(name);
        writer.WriteInt64(tag);
        writer.WriteArrayHeader(times.Length);
        foreach (long time in times)
            writer.WriteInt64(time);
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out BackfillCommand command)
    {
        command = default;
        if (!CommandEnvelope.TryBegin(body, RequiredFields, out MessagePackReader reader, out int rest, out command.Envelope))
            return false;
        if (!reader.TryReadQueueName(out command.Name) || !reader.TryReadInt64(out command.Tag))
            return false;
        if (!reader.TryReadArrayHeader(out int count) || count is < 1 or > JobLimits.MaxBackfillJobs)
            return false;
        command.Times = new long[count];
        long before = 0;
        foreach (ref long time in command.Times.AsSpan())
        {
            if (!reader.TryReadInt64(out time) || time <= before || time > JobLimits.MaxTimeMs)
                return false;
            before = time;
        }

        return reader.TryEndRecord(rest);
    }
}
