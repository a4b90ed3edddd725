using RaftQueue.Output;

namespace RaftQueue.Kafka;

/// <summary>Reports once that a system has stopped responding, and once that it has recovered. Thread-safe.</summary>
/// <param name="system">The system's name, capitalized for the start of a sentence.</param>
internal sealed class Outage(string system)
{
    private int _isReported;

    public void Report(string why)
    {
        if (Interlocked.Exchange(ref _isReported, 1) == 0)
            Colored.WriteError($"{system} is not responding; retrying: {why}");
    }

    public void End()
    {
        if (Interlocked.Exchange(ref _isReported, 0) == 1)
            Colored.WriteError($"{system} is responding again.");
    }
}
