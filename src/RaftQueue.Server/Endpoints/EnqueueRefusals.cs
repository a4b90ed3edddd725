using System.Globalization;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Views;
using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.Server.Contracts;
using RaftQueue.Server.Http;

namespace RaftQueue.Server.Endpoints;

/// <summary>
/// Builds the problems for enqueues that are rejected for a unique key conflict or a missing dependency, with one error per
/// offending job.
/// </summary>
internal static class EnqueueRefusals
{
    /// <summary>
    /// Asks other shards to retain the jobs that this request depends on, because the enqueue command can check only its own
    /// shard. Adds jobs that do not exist to <paramref name="missing"/>, each with the index of the job that depends on it.
    /// Returns a problem if a shard did not respond, and otherwise null.
    /// </summary>
    public static async Task<Problem?> FindMissingAsync(
        RequestContext context,
        EnqueueRequest request,
        ShardId shard,
        List<(int Job, JobId Id)> missing
    )
    {
        (int Job, JobId Id)[] others =
        [
            .. from one in request.Dependencies
            where one.On.Slot != 0 && one.On.Shard != shard.Value
            select (one.Job, new JobId(one.On.Sequence, new ShardId((ushort)one.On.Shard), one.On.Slot)),
        ];
        var ids = new HashSet<JobId>();
        // Ask the other shards to retain the outcomes of the dependencies. If that fails, even with an unknown outcome, report
        // "not applied", because the enqueue itself has not been submitted yet.
        if (await context.Server.Dependencies.HoldAsync(others.Select(one => one.Id), ids).ConfigureAwait(false) is { } failed)
            return Outcomes.NotApplied(failed.Kind == OutcomeKind.NotApplied ? failed.Reason : NotAppliedReason.NoLeader);
        missing.AddRange(others.Where(one => ids.Contains(one.Id)));
        return null;
    }

    /// <summary>Returns the problem for an enqueue that the state machine rejected, or null if it succeeded.</summary>
    public static Problem? Of(bool isSingle, CommandOutcome outcome, List<(int Job, JobId Id)> missing)
    {
        if (outcome.Code is not (ResultCode.UniqueConflict or ResultCode.JobNotFound))
            return Outcomes.Refused(outcome.Code);
        var jobs = new List<(int Job, JobId? Other)>();
        if (
            CommandResultReader.TryRead(outcome.Result.Span, out CommandResultReader result)
            && result.Body.TryReadArrayHeader(out int count)
        )
        {
            for (int i = 0; i < count && RejectionRow.TryRead(ref result.Body, out RejectionRow row); i++)
            {
                JobId? other = row is { HolderSequence: { } sequence, HolderSlot: { } slot }
                    ? new JobId(sequence, outcome.Shard, slot)
                    : null;
                int elsewhere =
                    row.HolderSequence == DependencyParser.NoJob.Sequence
                        ? missing.FindIndex(one => one.Job == row.JobIndex)
                        : -1;
                if (elsewhere >= 0)
                    other = missing[elsewhere].Id;
                jobs.Add((row.JobIndex, other));
            }
        }

        return Refused(outcome.Code, isSingle, jobs);
    }

    private static Problem Refused(ResultCode code, bool isSingle, IEnumerable<(int Job, JobId? Other)> jobs)
    {
        bool isMissing = code == ResultCode.JobNotFound;
        string field = isMissing ? "dependsOn" : "unique";
        RequestError[] errors =
        [
            .. from one in jobs.Take(RequestLimits.MaxErrors)
            let pointer = isSingle ? $"/{field}" : string.Create(CultureInfo.InvariantCulture, $"/jobs/{one.Job}/{field}")
            let detail = isMissing ? $"Job {one.Other} does not exist, is no longer retained, or has moved to another queue."
            : one.Other is null ? "An earlier job in this batch holds the key."
            : $"Job {one.Other} holds the key."
            select new RequestError(pointer, detail, one.Other?.ToString()),
        ];
        return Outcomes.Refused(code)! with
        {
            Errors = errors,
            JobId = errors.FirstOrDefault(error => error.JobId is not null)?.JobId,
        };
    }
}
