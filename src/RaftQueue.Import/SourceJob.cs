using System.Security.Cryptography;
using System.Text;
using RaftQueue.Client;

namespace RaftQueue.Import;

/// <summary>The result of converting a Redis entry: a job, a schedule, or a reason to skip it.</summary>
/// <param name="Id">Identifies the job in messages to the user.</param>
internal sealed record SourceJob(Entry Entry, string Queue, string Id)
{
    private const int MaxKeyBytes = 256;

    /// <summary>How long an import can be repeated without creating duplicate jobs.</summary>
    public static readonly TimeSpan Window = TimeSpan.FromDays(30);

    public JobKind Kind { get; init; }

    public NewJob? Job { get; init; }

    /// <summary>The schedule to import instead of a job, if the entry is the next run of a recurring schedule.</summary>
    public NewSchedule? Schedule { get; init; }

    /// <summary>The reason why the job is not imported.</summary>
    public string? SkipReason { get; init; }

    /// <summary>
    /// Whether there is anything to import or report. False if the entry refers to a job that has expired or was requeued as
    /// another entry.
    /// </summary>
    public bool IsJob => Job is not null || Schedule is not null || SkipReason is not null;

    /// <summary>The Redis keys that belong only to this job, which are deleted when it is moved.</summary>
    public IReadOnlyList<string> Keys { get; init; } = [];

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
