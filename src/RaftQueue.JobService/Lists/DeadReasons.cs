using System.Text;
using System.Text.RegularExpressions;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.JobService;

/// <summary>Counts dead jobs by error. Errors that differ only in ids and numbers are grouped together.</summary>
/// <param name="Reasons">The groups, most frequent first.</param>
/// <param name="Others">The number of jobs that are not in any of these groups.</param>
public sealed partial record DeadReasons(IReadOnlyList<DeadReason> Reasons, long Others)
{
    private const int JobsPerPage = 1000;
    private const string CausePrefix = " ---> ";

    /// <summary>
    /// The maximum number of error groups in the report. Up to <c>MaxTracked</c> groups are tracked while counting, and the most
    /// frequent are reported. Jobs in all other groups count toward <see cref="Others"/>.
    /// </summary>
    private const int MaxReported = 100;
    private const int MaxTracked = 1000;

    /// <summary>Counts the jobs whose error contains a given text. Returns null if this node can no longer serve reads.</summary>
    /// <param name="query">Selects the jobs. It must include <see cref="JobParts.Error"/>.</param>
    /// <param name="text">
    /// The case-insensitive text to search for, in which <c>#</c> matches an id or number. Empty for all jobs.
    /// </param>
    public static async Task<DeadReasons?> CountAsync(
        Caller caller,
        JobLists lists,
        JobQuery query,
        string text,
        CancellationToken cancellationToken
    )
    {
        var tally = new Tally(text);
        for (JobPosition? next = JobPosition.End; next is { } cursor; )
        {
            JobPage? page = await lists
                .ReadAsync(caller, query, new JobListCursor(cursor, NewestFirst: true), JobsPerPage, cancellationToken)
                .ConfigureAwait(false);
            if (page is null)
                return null;
            foreach ((ShardId shard, ReadOnlyMemory<byte> jobs) in page.Parts)
                tally.Add(shard, jobs.Span);
            next = page.Next;
        }

        DeadReason[] reported = [.. tally.Reasons.OrderByDescending(reason => reason.Count).Take(MaxReported)];
        return new DeadReasons(reported, tally.Count - reported.Sum(reason => reason.Count));
    }

    /// <summary>
    /// Matches UUIDs, long words with at least three digits, and numbers. Its only group matches a status code, which has a label
    /// before it or an HTTP reason phrase after it. Keep it in sync with the dashboard's format.js.
    /// </summary>
    [GeneratedRegex(
        "(\\b(?:HTTP(?:/[0-9.]+| ?Error)?|(?:status|response|error)[ _]?code|status|indicate success)[ :=\"']{1,4}"
            + "[1-5][0-9]{2}\\b(?![.,/-][0-9])"
            + "|\\b[45][0-9]{2}(?=:? \\(?(?:Bad Request|Unauthorized|Payment Required|Forbidden|Method Not Allowed|Conflict"
            + "|Unprocessable|Too Many Requests|Internal Server|Bad Gateway|Service Unavailable|Gateway Time"
            + "|(?:Client|Server) Error))|\\b404(?=:? \\(?Not Found)|\\b410(?=:? \\(?Gone))"
            + "|[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}|\\b(?=\\w{12})(?:[a-z_]*[0-9]){3}\\w*"
            + "|#?[0-9]+(?:[.,][0-9]+)*",
        RegexOptions.ECMAScript | RegexOptions.IgnoreCase,
        matchTimeoutMilliseconds: 1000
    )]
    private static partial Regex IdsAndNumbers();

    private static string WithoutIds(string text) =>
        IdsAndNumbers().Replace(text, static match => match.Groups[1].Success ? match.Value : "#");

    /// <summary>
    /// Matches the end of the first chain of .NET inner exceptions, or a low-level cause that says less than its wrapper, which
    /// names the server or the timeout.
    /// </summary>
    [GeneratedRegex(
        @"^ +--- End of inner|^ ---> System\.(?:Net\.Sockets\.Socket|ComponentModel\.Win32|Timeout)Exception",
        RegexOptions.None,
        matchTimeoutMilliseconds: 1000
    )]
    private static partial Regex EndOfCauses();

    /// <summary>
    /// Returns the most informative line of an error, which is the innermost exception in .NET. Keep it in sync with the
    /// dashboard's format.js.
    /// </summary>
    private static string Headline(string error)
    {
        string? cause = !error.Contains(CausePrefix, StringComparison.Ordinal)
            ? null
            : error
                .Trim()
                .Split('\n')
                .TakeWhile(line => !EndOfCauses().IsMatch(line))
                .LastOrDefault(line => line.StartsWith(CausePrefix, StringComparison.Ordinal));
        return cause?[CausePrefix.Length..].Trim() ?? ErrorHeadline.Of(error);
    }

    private sealed class Tally(string text)
    {
        private readonly Dictionary<(string, JobReason), DeadReason> _reasons = [];
        private readonly string[] _literals = text.Split('#');

        public IEnumerable<DeadReason> Reasons => _reasons.Values;

        public long Count { get; private set; }

        /// <summary>Counts jobs that are encoded as consecutive <see cref="JobView"/> values.</summary>
        public void Add(ShardId shard, ReadOnlySpan<byte> jobs)
        {
            for (int start = 0; start < jobs.Length; )
            {
                var reader = new MessagePackReader(jobs[start..]);
                Invariant.That(JobView.TryRead(ref reader, out JobView job), "a job in a listing can be read");
                start += reader.Position;
                Add(shard, job);
            }
        }

        private void Add(ShardId shard, scoped in JobView job)
        {
            string error = Encoding.UTF8.GetString(job.Error);
            if (!_literals.All(literal => Contains(error, literal)))
                return;
            string line = WithoutIds(Headline(error));
            // Replacing the ids of a whole stack trace is expensive, so it comes last, and only if the literal parts match.
            if (!Contains(line, text) && !Contains(error, text) && !Contains(WithoutIds(error), text))
                return;
            Count++;
            (string, JobReason) key = (line, line.Length > 0 ? JobReason.None : job.Reason);
            if (!_reasons.TryGetValue(key, out DeadReason? reason))
            {
                if (_reasons.Count == MaxTracked)
                    return;
                _reasons.Add(key, reason = new DeadReason(line, job.Reason));
            }

            reason.Count++;
            if (job.FinishedAtMs is not { } at || at < reason.LastAtMs)
                return;
            reason.LastAtMs = at;
            reason.LastJob = new JobId(job.Sequence, shard, job.Slot);
        }

        private static bool Contains(string error, string part) => error.Contains(part, StringComparison.OrdinalIgnoreCase);
    }
}
