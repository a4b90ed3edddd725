using System.Text;
using RaftQueue.Jobs;

namespace RaftQueue.Runtime;

/// <summary>
/// Warns of jobs whose payloads lack the fields in their queue's <c>uniqueBy</c>, which usually means a misspelled pointer. Owned
/// by the apply loop.
/// </summary>
internal sealed class UniqueByWarnings(NodeShared node)
{
    private const long IntervalMicroseconds = 60_000_000;

    private readonly HashSet<string> _reported = new(StringComparer.Ordinal);
    private readonly Queue<(string Queue, long AtMicroseconds)> _byAge = [];

    public void Record(ApplyOutput output, VersionGates gates)
    {
        foreach ((byte[] name, UniquePointers pointers) in output.MissingUniqueFields)
        {
            long now = node.Clock.MonotonicMicroseconds;
            while (_byAge.TryPeek(out (string Queue, long At) oldest) && now - oldest.At >= IntervalMicroseconds)
                _reported.Remove(_byAge.Dequeue().Queue);
            string queue = Encoding.UTF8.GetString(name);
            if (!_reported.Add(queue))
                continue;
            _byAge.Enqueue((queue, now));
            string problem = gates.DerivesKeysByType
                ? $"received a job whose payload lacks one of the fields in uniqueBy ({pointers}). Such jobs are duplicates only "
                    + "if their whole payloads agree."
                : $"dropped a job as a duplicate, although its payload has none of the fields in uniqueBy ({pointers}). All such "
                    + "jobs share one key.";
            node.Log.Warning($"queue {queue} {problem} Pointers are case-sensitive, and need a JSON object or array.");
        }
    }
}
