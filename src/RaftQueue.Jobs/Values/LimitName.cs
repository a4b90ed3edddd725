namespace RaftQueue.Jobs;

/// <summary>
/// Validates limit names, which follow the rules of <see cref="QueueName"/>. A setting's name may also end in <c>*</c>, in which
/// case it applies to all names with that prefix.
/// </summary>
public static class LimitName
{
    public static bool IsValidSettingName(ReadOnlySpan<byte> utf8) =>
        QueueName.IsValid(utf8)
        || (utf8.Length <= QueueName.MaxLength && utf8.EndsWith("*"u8) && (utf8.Length == 1 || QueueName.IsValid(utf8[..^1])));
}
