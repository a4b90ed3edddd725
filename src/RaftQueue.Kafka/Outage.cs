using RaftQueue.Output;

namespace RaftQueue.Kafka;

/// <summary>Reports each cause for which a system does not respond once, and then that it has recovered. Thread-safe.</summary>
/// <param name="system">The system's name, capitalized for the start of a sentence.</param>
internal sealed class Outage(string system)
{
    private readonly Lock _lock = new();
    private readonly HashSet<string> _causes = new(StringComparer.Ordinal);

    public void Report(string why)
    {
        // Numbers differ between the attempts, and so does librdkafka's suffix "(after 3ms in state CONNECT, …)".
        string cause = string.Concat(why.Split(" (after ")[0].Where(letter => !char.IsAsciiDigit(letter)));
        lock (_lock)
        {
            if (_causes.Add(cause))
                Colored.WriteError(
                    $"{system} is {(_causes.Count == 1 ? "not responding; retrying" : "still not responding")}: {why}"
                );
        }
    }

    public void End()
    {
        lock (_lock)
        {
            if (_causes.Count > 0)
                Colored.WriteError($"{system} is responding again.");
            _causes.Clear();
        }
    }
}
