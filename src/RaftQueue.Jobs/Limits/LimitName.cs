namespace RaftQueue.Jobs;

/// <summary>
/// Validates the names of rate and concurrency limits, which follow the rules of <see cref="QueueName"/>. When a limit is
/// configured, its name may also end in <c>*</c>; the configuration then applies to all names with that prefix.
/// </summary>
public static class LimitName
{
    public static bool IsValidSettingName(ReadOnlySpan<byte> utf8) =>
        QueueName.IsValid(utf8)
        || (utf8.Length <= QueueName.MaxLength && utf8.EndsWith("*"u8) && (utf8.Length == 1 || QueueName.IsValid(utf8[..^1])));
}
