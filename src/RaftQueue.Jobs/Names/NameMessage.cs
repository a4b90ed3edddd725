using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>
/// A change that another shard passes on: <c>[ envelope, content ]</c>. The content of <see cref="CommandType.MovedSchedule"/> is
/// a <see cref="ScheduleView"/>, and that of <see cref="CommandType.LimitChanged"/> is a <see cref="PutLimitCommand"/>.
/// </summary>
public static class NameMessage
{
    private const int RequiredFields = 2;

    public static bool TryRead(ReadOnlySpan<byte> body, out ReadOnlySpan<byte> content)
    {
        content = default;
        return CommandEnvelope.TryBegin(body, RequiredFields, out MessagePackReader reader, out int rest, out _)
            && reader.TryReadRaw(out content)
            && reader.TryEndRecord(rest);
    }
}
