using System.Text.Json;

namespace RaftQueue.Failover;

/// <summary>What a handler saw during one lease of a job. application/README.md describes the events.</summary>
/// <param name="Started">The first event.</param>
internal sealed record HandlerRun(HandlerEvent Started, IReadOnlyList<HandlerEvent> Events)
{
    public string Id => Started.Id;

    public string Name => Started.Name;

    public long Fence => Started.Fence;

    /// <summary>The last event if the handler finished its work, or else null.</summary>
    public HandlerEvent? Ended => Events[^1].Event == "ended" ? Events[^1] : null;

    /// <summary>Parses the workers' events, and returns the runs in the order in which they started.</summary>
    public static IReadOnlyList<HandlerRun> Parse(IEnumerable<string> lines) =>
        [
            .. lines
                .Select(
                    (line, index) =>
                        JsonSerializer.Deserialize<HandlerEvent>(line, JsonSerializerOptions.Web)! with
                        {
                            Line = index + 1,
                        }
                )
                .GroupBy(seen => (seen.Id, seen.Fence))
                .Select(run => new HandlerRun(run.First(), [.. run])),
        ];

    /// <summary>Returns the values of the events with this name, in order.</summary>
    public IReadOnlyList<long> Values(string eventName) =>
        [.. Events.Where(seen => seen.Event == eventName).Select(seen => seen.Value!.Value)];
}

/// <summary>One line of the workers' events. <c>Line</c> orders the events of all workers.</summary>
internal sealed record HandlerEvent(string Event, string Id, string Name, long Fence, long AtMs, long? Value, int Line);
