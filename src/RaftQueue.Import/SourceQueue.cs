using RaftQueue.Client.Administration;

namespace RaftQueue.Import;

/// <summary>The settings of a queue in the source system.</summary>
/// <param name="Key">The Redis key that holds the settings.</param>
internal sealed record SourceQueue(string Name, string Key, bool IsPaused, long? Concurrency = null, QueueRate? Rate = null);
