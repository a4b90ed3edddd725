using RaftQueue.Output;

namespace RaftQueue.Kafka;

/// <summary>Reports once that a system has stopped responding, and once that it has recovered. Thread-safe.</summary>
/// <param name="system">The system's name, capitalized for the start of a sentence.</param>
internal sealed class Outage(string system)
{
    private int _isTold;

    public void Tell(string why)
    {
        if (Interlocked.Exchange(ref _isTold, 1) == 0) Colored.WriteError($"{system} is not responding; retrying: {why}");
    }

    public void End()
    {
        if (Interlocked.Exchange(ref _isTold, 0) == 1) Colored.WriteError($"{system} is responding again.");
    }
}
