using RaftQueue.Jobs;

namespace RaftQueue.Checkers;

/// <summary>
/// Checks property P20: every lease and every read returns the newest resume state that was accepted, and never one from a lost
/// lease, a rejected or repeated call, or a write with a lower sequence than an earlier write of its lease. O(n²) in the number
/// of calls on a job.
/// </summary>
/// <remarks>
/// A write without a response counts if the log shows that it was accepted. An ack, a reschedule, a new payload and an explicit
/// change clear the state, and a retry can replace it. Everything else keeps it, and a moved job or a dead letter starts
/// with the state of its origin. A patch produces the state that its client meant if its base is stored, and otherwise nothing.
/// </remarks>
public static class ResumeChecker
{
    private static readonly (long, int) End = (long.MaxValue, 0);

    public static void Check(RunRecord record)
    {
        ArgumentNullException.ThrowIfNull(record);
        foreach (IGrouping<JobId, (Operation Call, Grant Grant)> grants in record.GrantsByJob)
        {
            foreach ((Operation lease, Grant grant) in grants)
                CheckSeen(record, grants.Key, lease, grant.ResumeState);
        }

        // A read that waits may return the job as it was when it finished, in the middle of an entry.
        foreach (Operation read in record.History.Ok(OperationKind.Read).Where(read => read is { Found: not null, WaitMs: 0 }))
            CheckSeen(record, read.Job!.Value.Key(), read, read.Found!.ResumeState);
    }

    private static void CheckSeen(RunRecord record, JobId job, Operation call, string? seen)
    {
        if (record.HasUnknownCalls(job))
            return;
        Stored stored = StoredAt(record, job, call.Kind == OperationKind.Read ? (call.Index.Value, int.MaxValue) : call.Place);
        Require.That(
            seen == stored.State || (seen is null && stored.MayBeCleared),
            $"P20: {call} returned job {job} with the resume state {seen ?? "null"}, but the newest is {stored.State ?? "null"}, "
                + $"from {stored.Call?.ToString() ?? "no call"}"
        );
    }

    private static Stored StoredAt(RunRecord record, JobId job, (long Index, int Position) place)
    {
        Stored stored = record.Created.GetValueOrDefault(job)?.Origin is { } origin ? StoredAt(record, origin, End) : default;
        (ulong Fence, long Sequence) highest = default;
        long since = 0;
        foreach (Operation call in record.CallsByJob[job].TakeWhile(call => call.Place.CompareTo(place) < 0))
        {
            if (WriteOf(record, job, call) is not { } write)
                continue;
            if (write.Base is { } wanted && !(wanted == RequestedResume.Leased ? stored.Precedes(call) : stored.IsFrom(wanted)))
                continue;
            if (write.Sequence is { } sequence)
            {
                if (call.Fence == highest.Fence && sequence < highest.Sequence)
                    continue;
                highest = (call.Fence, sequence);
            }

            // The calls do not show whether a job was changed before or after it was copied.
            bool mayFollowCopy = place == End && call.Kind == OperationKind.Change;
            stored = mayFollowCopy ? stored with { MayBeCleared = true } : new Stored(write.State, call, MayBeCleared: false);
            since = mayFollowCopy ? since : call.Index.Value;
        }

        // The order of a replacement and another call in the same entry is unknown.
        bool IsReplaced(long from, long through) =>
            ReplacementsOf(record, job).Intersect(record.NewPayloadsOf(job)).Any(index => index >= from && index <= through);
        return stored.State is null || !IsReplaced(since, place.Index) ? stored
            : IsReplaced(since + 1, place.Index - 1) ? default
            : stored with { MayBeCleared = true };
    }

    /// <summary>Returns the indexes at which the job was replaced. Only the log shows which follow-up jobs did that.</summary>
    private static IEnumerable<long> ReplacementsOf(RunRecord record, JobId job) =>
        record.Truth?.Shards[job.Shard.Value].ReplacementsOf(job)
        ?? record
            .EnqueuesByJob[job]
            .Where(pair => pair is { Requested.Replaced: true, Call.Replayed: false })
            .Select(pair => pair.Call.Index.Value);

    /// <summary>Returns what the call did to the state, or null if it left the state as it was.</summary>
    private static RequestedResume? WriteOf(RunRecord record, JobId job, Operation call) =>
        call switch
        {
            { IsOk: false } or { Replayed: true } => null,
            { Kind: OperationKind.Extend } => call.TokenAccepted ? call.Resume : null,
            { Kind: OperationKind.Retry } => call.Resume,
            { Kind: OperationKind.Change } => call.NewPayload is null || !record.NewPayloadsOf(job).Contains(call.Index.Value)
                ? call.Resume
                : new RequestedResume(null),
            _ when !call.IsOnLease || !record.EndingsByJob[job].Contains(call) || record.IsCancelledWait(call) => null,
            { Kind: OperationKind.Ack or OperationKind.Reschedule } => new RequestedResume(null),
            _ => call.Resume,
        };

    private readonly record struct Stored(string? State, Operation? Call, bool MayBeCleared)
    {
        /// <summary>A change that precedes an accepted patch also precedes the job's copy, so it has cleared the state.</summary>
        public bool IsFrom(RequestedResume write) =>
            !MayBeCleared && (State, Call?.Resume?.Sequence) == (write.State, write.Sequence);

        /// <summary>Returns whether the state is still the one that the call's lease received.</summary>
        public bool Precedes(Operation call) =>
            !MayBeCleared && State is not null && (Call!.Job?.Key(), Call.Fence) != (call.Job?.Key(), call.Fence);
    }
}
