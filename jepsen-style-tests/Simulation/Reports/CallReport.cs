using System.Globalization;
using System.Text;
using RaftQueue.Checkers;
using RaftQueue.Primitives;

namespace RaftQueue.Simulation;

/// <summary>
/// Selects and formats the calls that explain a failure: the calls that its findings name (#N) and other calls on the same jobs
/// and keys. If there are few client calls, as in a shrunk run, all are included.
/// </summary>
internal sealed class CallReport
{
    /// <summary>If a run has at most this many client calls, the report lists all of them.</summary>
    private const int FewCalls = 40;

    private const int MaxNamed = 30;
    private const int MaxRelated = 20;
    private const int LastCalls = 25;

    private readonly HashSet<int> _named;
    private readonly string _title;

    public CallReport(IReadOnlyList<Operation> calls, IEnumerable<Finding> findings)
    {
        _named = [.. findings.SelectMany(finding => NumbersIn(finding.Headline)).Distinct().Take(MaxNamed)];
        List<Operation> named = [.. calls.Where(call => _named.Contains(call.Id))];
        List<Operation> clientCalls = [.. calls.Where(call => call.Client >= 0)];
        IEnumerable<Operation> others;
        if (clientCalls.Count <= FewCalls)
        {
            _title = "all client calls";
            others = named.Count > 0 ? clientCalls : clientCalls.Concat(calls.TakeLast(LastCalls));
        }
        else if (named.Count > 0)
        {
            _title = "the calls on the same jobs and keys";
            others = Related(calls, named);
        }
        else
        {
            _title = "the last calls";
            others = clientCalls.TakeLast(LastCalls).Concat(calls.TakeLast(LastCalls));
        }

        if (named.Count > 0)
            _title += " (> marks those named in the findings)";
        Calls = [.. named.Concat(others).DistinctBy(call => call.Id).OrderBy(call => call.InvokedNs)];
        long[] ends = [.. named.Select(call => call.ReturnedNs).Where(ns => ns != long.MaxValue)];
        EndedMicroseconds = ends.Length == 0 ? null : Microseconds(ends.Max());
    }

    /// <summary>The selected calls, in invocation order.</summary>
    public IReadOnlyList<Operation> Calls { get; }

    /// <summary>The time at which the last of the calls named in the findings returned, or null if none returned.</summary>
    public long? EndedMicroseconds { get; }

    /// <summary>
    /// Returns short timeline entries for the calls, to interleave with node events. <see cref="ToString"/> provides the details.
    /// </summary>
    public IReadOnlyList<TimelineEntry> Marks()
    {
        var marks = new List<TimelineEntry>();
        foreach (Operation call in Calls)
        {
            string caller = $"{Mark(call)}#{call.Id} {CallText.Client(call)}";
            marks.Add(
                new TimelineEntry(
                    Microseconds(call.InvokedNs),
                    call.InvokedNs,
                    0,
                    $"{caller} calls node {call.Node}: "
                        + $"{call.Kind}{(call.Queue.Length == 0 ? "" : $" {call.Queue}")}"
                        + $"{(call.Job is { } job ? $" job {job.Sequence}" : "")}"
                )
            );
            if (call.ReturnedNs == long.MaxValue)
                continue;
            string end = call.End switch
            {
                OperationEnd.Info => "no response",
                OperationEnd.NotApplied => $"{call.Rejection}",
                _ => $"{call.Code} at {call.Index}",
            };
            marks.Add(
                new TimelineEntry(Microseconds(call.ReturnedNs), call.ReturnedNs, 0, $"{caller} from node {call.Node}: {end}")
            );
        }

        return marks;
    }

    /// <summary>Formats each call as two lines: first the time, client and request, then the response.</summary>
    public override string ToString()
    {
        CultureInfo culture = CultureInfo.InvariantCulture;
        var text = new StringBuilder();
        text.Append(culture, $"{_title}, in ms of virtual time:");
        foreach (Operation call in Calls)
        {
            string end = call.ReturnedNs == long.MaxValue ? "the end" : string.Create(culture, $"{call.ReturnedNs / 1e6:F3}");
            text.Append(
                culture,
                $"\n{Mark(call), 2}#{call.Id, -5} {call.InvokedNs / 1e6:F3} to {end}  {CallText.Client(call)}, "
                    + $"node {call.Node}: {CallText.Request(call)}"
            );
            text.Append(culture, $"\n           {CallText.Response(call)}");
        }

        return text.ToString();
    }

    private string Mark(Operation call) => _named.Contains(call.Id) ? "> " : "";

    private static long Microseconds(long ns) => ns / 1000;

    /// <summary>Returns the number N of every #N in the text.</summary>
    private static IEnumerable<int> NumbersIn(string text)
    {
        for (int at = text.IndexOf('#', StringComparison.Ordinal); at >= 0; at = text.IndexOf('#', at + 1))
        {
            int end = at + 1;
            while (end < text.Length && char.IsAsciiDigit(text[end]))
                end++;
            if (int.TryParse(text.AsSpan(at + 1, end - at - 1), NumberStyles.None, CultureInfo.InvariantCulture, out int number))
                yield return number;
        }
    }

    /// <summary>
    /// Returns the calls related to the named calls. Calls that share a job or an idempotency key come first, followed by those
    /// that share a unique key. Within each class, the nearest in time come first.
    /// </summary>
    private static IEnumerable<Operation> Related(IReadOnlyList<Operation> calls, List<Operation> named)
    {
        HashSet<(ShardId Shard, ulong Sequence)> jobs = [.. named.SelectMany(Jobs)];
        HashSet<(ShardId Shard, string? Key)> keys =
        [
            .. named.Where(call => call.IdempotencyKey is not null).Select(call => (call.Shard, call.IdempotencyKey)),
        ];
        HashSet<(string Queue, string Key)> unique = [.. named.SelectMany(UniqueKeys)];
        bool IsClose(Operation call) => keys.Contains((call.Shard, call.IdempotencyKey)) || Jobs(call).Any(jobs.Contains);
        return calls
            .Select(call =>
                (
                    Call: call,
                    Rank: IsClose(call) ? 0
                    : UniqueKeys(call).Any(unique.Contains) ? 1
                    : 2
                )
            )
            .Where(pair => pair.Rank < 2)
            .OrderBy(pair => pair.Rank)
            .ThenBy(pair => named.Min(call => Math.Abs(call.InvokedNs - pair.Call.InvokedNs)))
            .Select(pair => pair.Call)
            .Where(call => !named.Contains(call))
            .Take(MaxRelated);
    }

    private static IEnumerable<(ShardId Shard, ulong Sequence)> Jobs(Operation call)
    {
        if (call.Job is { } job)
            yield return (job.Shard, job.Sequence);
        foreach (RequestedJob asked in call.Jobs)
        {
            if (asked.Job is { } created)
                yield return (created.Shard, created.Sequence);
        }

        foreach (Grant grant in call.Grants)
            yield return (grant.Job.Shard, grant.Job.Sequence);
    }

    private static IEnumerable<(string Queue, string Key)> UniqueKeys(Operation call) =>
        call.Jobs.Where(asked => asked.UniqueKey is not null).Select(asked => (call.Queue, asked.UniqueKey!));
}
