using System.Collections.Immutable;

namespace RaftQueue.Client;

/// <summary>A wait in a <see cref="ResumeDocument"/>: its range in <see cref="Job.Dependencies"/>.</summary>
internal sealed record StoredWait(string Name, int First, int Count)
{
    /// <summary>The jobs that had not succeeded when the wait returned, by their index within the wait.</summary>
    public ImmutableSortedDictionary<int, JobState> Failed { get; init; } = ImmutableSortedDictionary<int, JobState>.Empty;

    public JsonText ToJson()
    {
        IEnumerable<string> jobs = Failed.Select(job =>
            $"\"{job.Key}\":\"{(job.Value == JobState.Dead ? "dead" : "cancelled")}\""
        );
        string failed = Failed.IsEmpty ? "" : $$""","failed":{{{string.Join(',', jobs)}}}""";
        return new JsonText($$"""{"first":{{First}},"count":{{Count}}{{failed}}}""");
    }
}
