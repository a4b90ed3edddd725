using RaftQueue.Jobs;

namespace RaftQueue.Checkers;

/// <summary>Checks property P4: at most one job holds a unique key in a queue at a time. O(n log n).</summary>
/// <remarks>
/// An accepted job definitely holds its key from the return of its enqueue until the first call, or the earliest time, that may
/// release the key according to its <c>until</c> option, which sets how long the key is held. These intervals must be disjoint,
/// except that a later version takes the key of a job that it must wait for. A "duplicate" response must name a job that may hold
/// the key at that time. Calls reveal this only for some jobs; if the log is known,
/// <see cref="Model.UniqueWatch"/> checks every change of a job.
/// </remarks>
public static class UniqueChecker
{
    public static void Check(RunRecord record)
    {
        record.Truth?.RequireSame("P4");
        HashSet<RequestedJob> repeated = DeduplicationChecker.RepeatedJobs(record);
        var keyed = record
            .History.Ok(OperationKind.Enqueue)
            .Where(call => !call.Replayed)
            .SelectMany(call =>
                call.Jobs.Where(asked => asked is { UniqueKey: not null, Job: not null } && !repeated.Contains(asked))
                    .Select(asked => (Call: call, Requested: asked))
            );
        ILookup<string, Operation> openLeases = record
            .History.Operations.Where(call =>
                call.Kind == OperationKind.Lease && (call.End != OperationEnd.Applied || call.SpansShards)
            )
            .SelectMany(call => call.Queues.Select(queue => (queue, call)))
            .OrderBy(pair => pair.call.InvokedNs)
            .ToLookup(pair => pair.queue, pair => pair.call, StringComparer.Ordinal);
        // A job releases its unique key when it expires, and it may inherit its expiry from the queue. Collect the queue settings
        // calls, because any that was sent before the job was created may apply.
        ILookup<string, Operation> settings = record
            .History.Operations.Where(call => call.Kind == OperationKind.PutQueue)
            .ToLookup(call => call.Queue, StringComparer.Ordinal);
        foreach (var key in keyed.GroupBy(pair => (pair.Call.Queue, pair.Requested.UniqueKey!)))
        {
            Operation? openLease = openLeases[key.Key.Queue].FirstOrDefault();
            // Skip enqueues that are known only from the log. Their clients may have timed out long before the entry was applied,
            // so the time at which the job acquired the key is unknown.
            CheckDisjoint(
                record,
                [
                    .. key.Where(pair => pair.Requested.Created && !pair.Call.FoundInLog)
                        .Select(pair =>
                            HoldInterval(
                                record,
                                pair.Call,
                                pair.Requested,
                                openLease,
                                DefaultAge(settings[key.Key.Queue], pair.Call)
                            )
                        ),
                ]
            );
            CheckNamed(record, [.. key]);
        }
    }

    private static void CheckDisjoint(RunRecord record, List<Hold> holds)
    {
        var open = new List<Hold>();
        foreach (Hold hold in holds.Where(hold => hold.ToNs > hold.FromNs).OrderBy(hold => hold.FromNs))
        {
            open.RemoveAll(other => other.ToNs <= hold.FromNs);
            Hold? rival = open.Find(other => !MayTakeKey(record, hold, other) && !MayTakeKey(record, other, hold));
            Require.That(
                rival is null,
                $"P4: {hold.Call} created a job at {hold.FromNs} ns while {rival?.Call} holds the key until {rival?.ToNs:0}"
            );
            open.Add(hold);
        }
    }

    /// <summary>
    /// Returns whether a job is a later version that takes the holder's key. It must replace the holder in place instead, unless
    /// that may be leased, or another job with the key might then run after it.
    /// </summary>
    private static bool MayTakeKey(RunRecord record, Hold version, Hold holder) =>
        record.IsVersion(version.Call, version.Requested)
        && holder.Requested.IsInLine
        && holder.Job.Sequence < version.Job.Sequence
        && (MayHaveBeenLeased(record, holder.Job, version.Call) || MayShareLine(record, holder, version));

    private static bool MayHaveBeenLeased(RunRecord record, JobId job, Operation before) =>
        record.Truth?.GrantsByJob[job].Any(grant => grant.Index <= before.Index)
        ?? (record.GrantsByJob[job].Any(pair => pair.Call.Index <= before.Index) || record.MayHaveLostLease(before));

    /// <summary>Returns whether a third job with the key is later than the holder, or may have been unfinished.</summary>
    private static bool MayShareLine(RunRecord record, Hold holder, Hold version)
    {
        bool IsThird(ulong sequence, string queue, string? key) =>
            sequence != holder.Job.Sequence
            && sequence < version.Job.Sequence
            && (queue, key) == (version.Call.Queue, version.Requested.UniqueKey);
        if (record.Truth is not { } truth)
            return record.EnqueuesByJob.Any(job =>
                job.Any(pair => IsThird(job.Key.Sequence, pair.Call.Queue, pair.Requested.UniqueKey))
            );
        return truth
            .Shards[holder.Job.Shard.Value]
            .Jobs.Where(job => IsThird(job.Sequence, job.Queue.Name, job.Key))
            .Any(job =>
                job.Sequence > holder.Job.Sequence
                || !job.State.IsFinished()
                || (job.DeletedUnfinishedIn ?? job.FinishedIn) >= version.Call.Index.Value
            );
    }

    /// <summary>
    /// Returns the shortest default expiry that a job of this call may have inherited from its queue, or null if there is none.
    /// </summary>
    private static long? DefaultAge(IEnumerable<Operation> settings, Operation call) =>
        settings.Where(put => put.InvokedNs < call.ReturnedNs && (put.IsOk || put.IsOpen)).Min(put => put.ExpireAfterMs);

    /// <summary>
    /// Returns the interval on the harness clock during which the job definitely holds its unique key: from the return of its
    /// enqueue until the earliest event that may release the key.
    /// </summary>
    private static Hold HoldInterval(
        RunRecord record,
        Operation call,
        RequestedJob asked,
        Operation? openLease,
        long? defaultAgeMs
    )
    {
        double to =
            asked.Until == UniqueUntil.Window
                ? After(record, call, asked.WindowMs)
                : EndOfHold(record, call, asked, openLease, defaultAgeMs);
        // A job that is imported as dead, or that a failing dependency can kill at any time, cannot be assumed to hold its unique
        // key after the enqueue, unless the key is held for a fixed window.
        if ((asked.IsDead || record.Edges[asked.Job!.Value.Key()].Any(edge => !edge.IsWait)) && asked.Until != UniqueUntil.Window)
            to = call.InvokedNs;
        foreach (Operation deletion in record.QueueOperationsAffecting(OperationKind.DeleteQueue, asked.Job!.Value.Key()))
            to = Math.Min(to, deletion.InvokedNs);
        return new Hold(call.ReturnedNs, to, call, asked);
    }

    private static double EndOfHold(
        RunRecord record,
        Operation call,
        RequestedJob asked,
        Operation? openLease,
        long? defaultAgeMs
    )
    {
        JobId job = asked.Job!.Value.Key();
        double to = double.MaxValue;
        foreach (Operation other in record.CallsByJob[job])
        {
            bool mayFinish =
                other.Kind is OperationKind.Ack or OperationKind.Nack or OperationKind.Cancel or OperationKind.Complete
                || record.YieldsToSuccessor(other)
                || other is { DependsOn.Count: > 0, RunsAfterFailure: false }
                || (other.IsOnLease && asked.Until == UniqueUntil.Leased);
            if (mayFinish && (other.IsOk || other.IsOpen))
                to = Math.Min(to, other.InvokedNs);

            // An extend may shorten the lease, and the job dies if its last lease expires. If the extend's outcome is unknown, so
            // is the new expiry time.
            if (other is not { Kind: OperationKind.Extend, DelayMs: { } ms })
                continue;
            if (other.IsOpen)
                to = Math.Min(to, other.InvokedNs);
            else if (other.IsOk)
                to = Math.Min(to, After(record, other, ms));
        }

        foreach (Operation purge in record.QueueOperationsAffecting(OperationKind.Purge, job))
            to = Math.Min(to, purge.InvokedNs);
        foreach (
            Operation cancel in record
                .BulkChangesAffecting(BulkAction.Cancel, job)
                .Concat(record.BulkChangesAffecting(BulkAction.Move, job))
        )
            to = Math.Min(to, cancel.InvokedNs);

        // The job is only certain to hold its unique key until the earliest time at which it could have ended: it may expire
        // while it is not leased, or die when its last attempt ends.
        if ((asked.ExpireAfterMs ?? defaultAgeMs) is { } age)
            to = Math.Min(to, After(record, call, age));
        foreach ((Operation lease, Grant grant) in record.GrantsByJob[job])
        {
            to = Math.Min(to, asked.Until == UniqueUntil.Leased ? lease.InvokedNs : After(record, lease, grant.LeaseMs));
        }

        // The job may also have had leases that no client received, for example one granted to a duplicate request and then
        // released. If the log is available, it lists all such leases. Otherwise, assume that any unanswered lease request may
        // have leased the job.
        bool mayBeLeased = record.Truth is null;
        foreach (LogGrant grant in record.Truth?.GrantsByJob[job] ?? [])
        {
            if (record.GrantsByJob[job].Any(pair => pair.Grant.Fence == grant.Fence))
                continue;
            if (grant.Call is { } lease)
                to = Math.Min(to, lease.InvokedNs);
            else
                mayBeLeased = true;
        }

        if (mayBeLeased && openLease is not null)
            to = Math.Min(to, openLease.InvokedNs);
        return to;
    }

    /// <summary>
    /// Returns the earliest time on the harness clock at which <paramref name="ms"/> of cluster time may have passed since a
    /// call.
    /// </summary>
    private static double After(RunRecord record, Operation call, long ms) =>
        call.InvokedNs + (((record.SlowestClock * ms) - record.LagMs(call.Shard, call.Index)) * 1e6);

    private static void CheckNamed(RunRecord record, List<(Operation Call, RequestedJob Requested)> key)
    {
        foreach ((Operation call, RequestedJob asked) in key)
        {
            if (asked.Created)
                continue;
            JobId named = asked.Job!.Value.Key();
            (Operation Call, RequestedJob Requested) holder = key.Find(other =>
                other.Requested.Created && other.Requested.Job!.Value.Key() == named
            );
            Require.That(
                holder.Call is not null || MayHaveUnknownHolder(record, call, asked),
                $"P4: {call} names {named}, which no call created with that key"
            );
            if (holder.Call is null)
                continue;
            Require.That(holder.Call.Index <= call.Index, $"P4: {call} names the job of {holder.Call}, which came later");
            if (holder.Requested.Until == UniqueUntil.Window)
                continue;
            Operation? ack = record.SuccessesOf(named).FirstOrDefault(other => other.Index < call.Index);
            bool holds = ack is null || record.MayHaveBeenRevived(named, JobState.Succeeded, ack.Index, call.Index);
            Require.That(holds, $"P4: {call} names a job that was finished by {ack}");
        }
    }

    /// <summary>
    /// Returns whether the holder of a unique key may be a job that the history does not associate with this key: one created by
    /// an enqueue with an unknown outcome, by an enqueue whose key the queue derived from the payload, by a follow-up or by a
    /// move.
    /// </summary>
    private static bool MayHaveUnknownHolder(RunRecord record, Operation call, RequestedJob asked) =>
        record.History.Operations.Any(other =>
            other.FollowUps.Any(followUp =>
                followUp.Queue == call.Queue && (followUp.Job.Key is null || followUp.Job.Key == asked.UniqueKey)
            )
            || (other.To == call.Queue && (other.IsOk || other.IsOpen))
            || (
                other.Kind == OperationKind.Enqueue
                && other.Queue == call.Queue
                && other.Jobs.Any(job =>
                    (other.IsOpen && job.UniqueKey == asked.UniqueKey)
                    || (other.IsOk && job.UniqueKey is null && job.Job?.Key() == asked.Job?.Key())
                )
            )
        );

    private sealed record Hold(long FromNs, double ToNs, Operation Call, RequestedJob Requested)
    {
        public JobId Job => Requested.Job!.Value.Key();
    }
}
