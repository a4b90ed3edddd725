using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using RaftQueue.Client;

namespace RaftQueue.Commands;

/// <summary>Presents the jobs of the Hangfire package as method calls, like the dashboard's hangfire.js.</summary>
internal static partial class HangfireJobs
{
    private const string AttemptsTag = "hangfire:attempts:";

    /// <summary>Matches a JSON string, which a preview may cut off, or any other character except whitespace.</summary>
    [GeneratedRegex(
        """
            "(?:[^"\\]|\\.)*"?|\S
            """,
        RegexOptions.None,
        matchTimeoutMilliseconds: Timeout.Infinite
    )]
    private static partial Regex Token { get; }

    /// <summary>
    /// Returns a text such as "2 of 3" for any job. Crashes and custom filters can add attempts to those of a Hangfire job, whose
    /// limit is then unknown. If progress has reset a job's failures, the text is "3 (limit: 25 without progress)".
    /// </summary>
    public static string AttemptOfLimit(JobInfo job)
    {
        int? limit = AttemptsOf(job);
        if (limit is null && job.AttemptLimit > job.MaxAttempts)
            return $"{job.Attempt} (limit: {job.MaxAttempts} without progress)";
        int needed = job.IsFinished || job.State == JobState.Leased ? job.Attempt : job.Attempt + 1;
        return needed > limit ? $"{job.Attempt}" : $"{job.Attempt} of {limit ?? job.MaxAttempts}";
    }

    /// <summary>Reads a payload or its preview. Returns nulls if it is hidden, or is not that of a Hangfire job.</summary>
    public static (string? Name, string? Call) Describe(JobInfo job, string? payload)
    {
        if (payload is null || AttemptsOf(job) is null)
            return default;
        string[] tokens = [.. Token.Matches(payload).Select(match => match.Value)];
        string? name = null;
        if (tokens is ["{", "\"displayName\"", ":", ['"', ..] quoted, ",", ..] && new JsonText(quoted).TryGetString(out name))
            tokens = tokens[4..];
        if (tokens is not [_, "\"method\"", ":", var method, ",", "\"arguments\"", ":", "[", .. var arguments])
            return default;
        var call = new StringBuilder($"{method.Trim('"')}(");
        int depth = 0;
        foreach (string token in arguments)
        {
            if (token is "[")
                depth++;
            if (token is "]" && depth-- == 0)
                return (name, $"{call})");
            call.Append(token).Append(token is "," or ":" ? " " : "");
        }

        return (name, $"{call}…");
    }

    private static int? AttemptsOf(JobInfo job) =>
        job.Tags.FirstOrDefault(tag => tag.StartsWith(AttemptsTag, StringComparison.Ordinal)) is { } found
        && int.TryParse(found.AsSpan(AttemptsTag.Length), CultureInfo.InvariantCulture, out int attempts)
            ? attempts
            : null;
}
