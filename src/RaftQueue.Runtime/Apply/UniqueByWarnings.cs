using System.Text;
using RaftQueue.Jobs;

namespace RaftQueue.Runtime;

/// <summary>
/// Warns of jobs that were merged because their payloads have none of the fields in their queue's <c>uniqueBy</c>. That usually
/// means a misspelled pointer, which drops different jobs while their producers see a success. Owned by the apply loop.
/// </summary>
internal sealed class UniqueByWarnings(NodeShared node)
{
    private const long IntervalMicroseconds = 60_000_000;

    private readonly HashSet<string> _reported = new(StringComparer.Ordinal);
    private readonly Queue<(string Queue, long AtMicroseconds)> _byAge = [];

    public void Record(ApplyOutput output)
    {
        foreach ((byte[] name, UniquePointers pointers) in output.MergedWithoutKey)
        {
            long now = node.Clock.MonotonicMicroseconds;
            while (_byAge.TryPeek(out (string Queue, long At) oldest) && now - oldest.At >= IntervalMicroseconds)
                _reported.Remove(_byAge.Dequeue().Queue);
            string queue = Encoding.UTF8.GetString(name);
            if (!_reported.Add(queue))
                continue;
            _byAge.Enqueue((queue, now));
            node.Log.Warning(
                $"queue {queue} dropped a job as a duplicate, although its payload has none of the fields in uniqueBy "
                    + $"({pointers}). All such jobs share one key. Pointers are case-sensitive, and need a JSON object or array."
            );
        }
    }
}
