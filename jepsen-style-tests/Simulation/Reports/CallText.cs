using System.Globalization;
using RaftQueue.Checkers;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;

namespace RaftQueue.Simulation;

/// <summary>Formats a call for people: the client, the node, the request and the response.</summary>
internal static class CallText
{
    private const int MaxJobs = 3;
    private const int MaxPayloadLength = 24;

    /// <summary>Responses are truncated because one with 30 jobs is about 10,000 characters long.</summary>
    private const int MaxResponseLength = 600;

    public static string Invocation(Operation call) => $"#{call.Id} {Client(call)} calls node {call.Node}: {Request(call)}";

    public static string Completion(Operation call) =>
        $"#{call.Id} {Client(call)} from node {call.Node}, {call.Kind}: {Response(call)}";

    public static string Client(Operation call) => call.Client < 0 ? "the final drain" : $"client {call.Client}";

    public static string Request(Operation call)
    {
        var words = new List<string> { $"{call.Kind}" };
        void Add(bool isGiven, FormattableString text)
        {
            if (isGiven)
                words.Add(text.ToString(CultureInfo.InvariantCulture));
        }

        Add(
            call.Queues.Count > 0 || call.Queue.Length > 0,
            $"{(call.Queues.Count > 0 ? string.Join(' ', call.Queues) : call.Queue)}"
        );
        Add(call.Shard.Value > 0, $"in shard {call.Shard}");
        Add(call.Schedule is not null, $"schedule {call.Schedule} {call.Timing}");
        Add(!call.Condition.IsNone, $"condition {call.Condition.Value}");
        Add(call.Period != default, $"period {call.Period}");
        Add(call.Filter is not null, $"{call.Action} of {call.Filter}");
        string moreJobs = call.Jobs.Count > MaxJobs ? $" and {call.Jobs.Count - MaxJobs} more" : "";
        Add(call.Jobs.Count > 0, $"{string.Join(", ", call.Jobs.Take(MaxJobs).Select(Job))}{moreJobs}");
        Add(call.Job is not null, $"job {call.Job?.Sequence}");
        Add(call.Rows.Count > 0, $"with {call.Rows.Count} leases, #{call.Id + 1} to #{call.Id + call.Rows.Count}");
        Add(call.IsForced, $"by force");
        Add(call.Fence > 0, $"lease {call.Fence}");
        Add(call.Worker.Length > 0, $"as {call.Worker}");
        Add(
            call.DelayMs is not null,
            $"{(call.Kind is OperationKind.Lease or OperationKind.Extend ? "for" : "delayed by")} {call.DelayMs} ms"
        );
        Add(call.RunAtMs is not null, $"to run at {call.RunAtMs}");
        Add(call.PullAheadMs > 0, $"up to {call.PullAheadMs} ms ahead");
        Add(call.WaitMs > 0, $"waiting {call.WaitMs} ms");
        Add(call.OrderedBatchTypes is not null, $"in ordered batches");
        Add(call.OrderedBatchSize > 0, $"of {call.OrderedBatchSize}");
        Add(call.Prefetch > 0, $"prefetching {call.Prefetch}");
        Add(call.Dead, $"as dead");
        Add(call.Result is not null, $"result {call.Result}");
        Add(call.Error is not null, $"error {call.Error}");
        Add(call.Resume is { Progressed: true }, $"progressed to");
        Add(call.Resume is not null, $"resume state {Truncate(call.Resume?.State ?? "null", MaxPayloadLength)}");
        Add(call.Resume?.Base is not null, $"as a patch of sequence {call.Resume?.Base?.Sequence ?? 0}");
        Add(call.Resume?.Sequence is not null, $"in sequence {call.Resume?.Sequence}");
        Add(call.FollowUps.Count > 0, $"then {string.Join(", ", call.FollowUps.Select(FollowUp))}");
        Add(call.DependsOn.Count > 0, $"{Awaited(call.DependsOn, call.RunsAfterFailure)}");
        Add(call.NewPayload is not null, $"payload {Truncate(call.NewPayload ?? "", MaxPayloadLength)}");
        Add(call.IfVersion is not null, $"if version {call.IfVersion}");
        Add(call.Operated is not null && call.Kind == OperationKind.ReadOperation, $"{call.Operated?.Number}");
        Add(call.Kind == OperationKind.ListQueues, $"after '{call.After}', limit {(call.Limit == 0 ? "all" : $"{call.Limit}")}");
        Add(call.Stale, $"stale");
        Add(call.IdempotencyKey is not null, $"with key {call.IdempotencyKey} and body {call.KeyBody}");
        return string.Join(' ', words);
    }

    public static string Response(Operation call) =>
        call.End switch
        {
            OperationEnd.Info when call.FoundInLog => $"no response; took effect at {call.Index}: {call.Code}{Status(call)}",
            OperationEnd.Info => call.ReturnedNs == long.MaxValue ? "no response yet" : "no response",
            OperationEnd.NotApplied => $"rejected, {call.Rejection}",
            _ when call.Response is null => $"{call.Code} at {call.Index}{Status(call)}",
            _ when call.Kind
                    is OperationKind.Read
                        or OperationKind.ReadQueue
                        or OperationKind.ListQueues
                        or OperationKind.ReadOperation =>
                $"at {call.Index}: {Truncate(ResponseSummary.Line(call.Response), MaxResponseLength)}",
            _ => Truncate(ResponseSummary.Line(call.Response), MaxResponseLength),
        };

    private static string Status(Operation call) => call.IsOnLease && call.Rows.Count == 0 ? $": {call.Status}" : "";

    private static string FollowUp(ModelFollowUp followUp) =>
        $"{Truncate(followUp.PayloadText, MaxPayloadLength)} in {followUp.Queue}{(followUp.Job.IsExternal ? " as external" : "")}"
        + (followUp.Job.DependsOn.Count == 0 ? "" : $" {Awaited(followUp.Job.DependsOn, followUp.Job.RunsAfterFailure)}");

    private static string Awaited(IReadOnlyList<Dependency> dependsOn, bool runsAfterFailure) =>
        $"awaiting the {(runsAfterFailure ? "end" : "success")} of "
        + string.Join(" and ", dependsOn.Select(one => one.Slot == 0 ? $"follow-up {one.EarlierJob}" : $"job {one.Sequence}"));

    private static string Job(RequestedJob job)
    {
        string text = job.Payload.Length == 0 ? "no payload" : Truncate(job.Payload, MaxPayloadLength);
        if (job.IsExternal)
            text += " as external";
        if (job.UniqueKey is not null)
            text += $" with unique key {job.UniqueKey} until {job.Until}";
        if (job.Until == UniqueUntil.Window)
            text += string.Create(CultureInfo.InvariantCulture, $" of {job.WindowMs} ms");
        if (job.DelayMs is not null)
            text += string.Create(CultureInfo.InvariantCulture, $" delayed by {job.DelayMs} ms");
        if (job.RunAtMs is not null)
            text += string.Create(CultureInfo.InvariantCulture, $" to run at {job.RunAtMs}");
        if (job.ExpireAfterMs is not null)
            text += string.Create(CultureInfo.InvariantCulture, $" expiring after {job.ExpireAfterMs} ms");
        return text;
    }

    private static string Truncate(string text, int maxLength) =>
        text.Length <= maxLength
            ? text
            : string.Create(CultureInfo.InvariantCulture, $"{text[..maxLength]}... ({text.Length - maxLength} more characters)");
}
