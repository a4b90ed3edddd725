using System.Collections.Concurrent;

namespace RaftQueue.Extensions.Hosting;

/// <summary>The queues whose workers cannot lease jobs, with the errors. The health check reports them.</summary>
internal sealed class FailingQueues() : ConcurrentDictionary<string, Exception>(StringComparer.Ordinal);
