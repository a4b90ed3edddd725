namespace RaftQueue.Import;

/// <summary>Jobs, schedules or settings that remain only in Redis and are not counted for any queue.</summary>
/// <param name="Key">The Redis key, or a pattern of keys.</param>
/// <param name="Content">What the key holds.</param>
/// <param name="MayBeWork">Whether the data makes the import incomplete.</param>
public sealed record UnreadData(string Key, string Content, bool MayBeWork = true);
