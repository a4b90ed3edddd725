using System.Security.Cryptography;
using System.Text;
using RaftQueue.Client;

namespace RaftQueue.Import;

/// <summary>The result of converting a Redis entry: a job, a schedule, or a reason to skip it.</summary>
/// <param name="Id">Identifies the job in messages to the user.</param>
internal sealed record SourceJob(Entry Entry, string Queue, string Id)
{
    /// <summary>The queue under which an entry is reported if its own queue cannot be determined.</summary>
    public const string UnknownQueue = "?";

    private const int MaxKeyBytes = 256;

    /// <summary>How long an import can be repeated without creating duplicate jobs.</summary>
    public static readonly TimeSpan Window = TimeSpan.FromDays(30);

    public JobKind Kind { get; init; }

    public NewJob? Job { get; init; }

    /// <summary>The schedule to import instead of a job, if the entry is the definition of one.</summary>
    public NewSchedule? Schedule { get; init; }

    /// <summary>For a schedule, the due time of the delayed run that the source has stored in advance.</summary>
    public DateTimeOffset? NextRunAt { get; init; }

    /// <summary>For a schedule, the next occurrence that the source has computed, and the time from which it did so.</summary>
    public (DateTimeOffset After, DateTimeOffset At) NextOccurrence { get; init; }

    /// <summary>For a schedule, whether the cluster fires that run itself, so that it must not become a job as well.</summary>
    public bool ReplacesNextRun { get; init; }

    /// <summary>For a run that a schedule has stored in advance, the id of the schedule.</summary>
    public string? NextRunOf { get; init; }

    /// <summary>The properties that the imported job does not have, or that no longer take effect.</summary>
    public List<string> Dropped { get; } = [];

    /// <summary>The reason why the job is not imported.</summary>
    public string? SkipReason { get; init; }

    /// <summary>
    /// Whether there is anything to import or report. False if the entry refers to a job that was requeued as another
    /// entry, or is only a marker.
    /// </summary>
    public bool IsJob => Job is not null || Schedule is not null || SkipReason is not null || Dropped.Count > 0;

    /// <summary>The Redis keys that belong only to this job, which are deleted when it is moved.</summary>
    public IReadOnlyList<string> Keys { get; init; } = [];

    /// <summary>Returns the entry as one that stays in Redis, unless it already has a reason for that or is not a job.</summary>
    public SourceJob Skip(string reason) =>
        Job is null && Schedule is null ? this : this with { Job = null, Schedule = null, SkipReason = reason };

    /// <summary>Builds a unique key that identifies the same job in every import.</summary>
    public static UniqueOptions UniqueBy(params IEnumerable<string> parts)
    {
        string key = string.Join(':', parts);
        bool isPlain = key.Length <= MaxKeyBytes && key.All(static letter => letter is > ' ' and <= '~');
        return new UniqueOptions(isPlain ? key : Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(key))))
        {
            Until = UniqueUntil.Window,
            Window = Window,
        };
    }
}
