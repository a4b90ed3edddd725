using System.Text.Json;
using RaftQueue.Client;
using RaftQueue.Client.Models;

namespace RaftQueue.Hangfire;

/// <summary>
/// The parameters that runs have set, as saved during an attempt. They are the job's progress, which outlasts a success but not
/// the next lease, and a cursor in its resume state, which outlasts a crash but not a success. The server hides the progress
/// along with the payload, and recognizes it by its first two members.
/// </summary>
/// <param name="StartedAt">The start of the attempt, in a cursor. Numbers do not order attempts, because they repeat.</param>
internal sealed record ParameterSnapshot(int Attempt, Dictionary<string, string?> Parameters, DateTimeOffset? StartedAt = null)
{
    /// <summary>Returns the job's snapshots that were made after an attempt, or all if it is null, oldest first.</summary>
    public static IEnumerable<Dictionary<string, string?>> After(Attempt? ended, JobInfo job)
    {
        if (
            CursorOf(job) is { } cursor
            && (ended is null || (cursor.StartedAt > ended.StartedAt && cursor.StartedAt >= ended.EndedAt))
        )
            yield return cursor.Parameters;
        if (
            (ended is null || !ReferenceEquals(ended, job.Attempts[^1])) && Parse<ParameterSnapshot>(job.Progress) is { } progress
        )
            yield return progress.Parameters;
    }

    public static ParameterSnapshot? CursorOf(JobInfo job) => Parse<ResumeState>(job.ResumeState)?.Cursors.Parameters;

    public JsonText ToProgress() => JsonText.From(this, JobPayload.Json);

    /// <summary>Omits the retry count, so that a job that is moved to another queue has all its retries again.</summary>
    public JsonText ToResumeState(JobInfo job)
    {
        var parameters = Parameters.Where(each => each.Key != "RetryCount").ToDictionary(StringComparer.Ordinal);
        return JsonText.From(new ResumeState(new(new(Attempt, parameters, job.Attempts[^1].StartedAt))), JobPayload.Json);
    }

    private static T? Parse<T>(JsonText? json)
        where T : class
    {
        try
        {
            return json is { } value ? JsonSerializer.Deserialize<T>(value.Text, JobPayload.Json) : null;
        }
        catch (JsonException)
        {
            return null; // Another kind of handler has written it.
        }
    }

    /// <summary>A worker leaves a job alone unless its state has the format that steps and cursors use.</summary>
    private sealed record ResumeState(CursorSection Cursors);

    private sealed record CursorSection(ParameterSnapshot Parameters);
}
