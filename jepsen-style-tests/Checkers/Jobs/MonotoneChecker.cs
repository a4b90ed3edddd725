using RaftQueue.Jobs;

namespace RaftQueue.Checkers;

/// <summary>
/// Checks property P8: a client never sees a job's version decrease, and along the log a job makes only valid transitions. O(n
/// log n).
/// </summary>
/// <remarks>
/// Equal versions have equal states. A finished job keeps its state unless it is retried
/// (<see cref="RunRecord.MayHaveBeenRevived"/>) or it died because its last lease expired and the worker then acks it anyway. A
/// dead job can be cancelled only while it holds its group.
/// </remarks>
public static class MonotoneChecker
{
    public static void Check(RunRecord record)
    {
        var reads = record.History.Operations.Where(call =>
            call is { Kind: OperationKind.Read, End: OperationEnd.Applied, Found: not null }
        );
        foreach (IGrouping<JobId, Operation> job in reads.GroupBy(read => read.Job!.Value.Key()))
        {
            CheckLog(record, job.OrderBy(read => read.Index.Value));
            foreach (IGrouping<int, Operation> client in job.Where(read => !read.Stale).GroupBy(read => read.Client))
                CheckClient(client.OrderBy(read => read.InvokedNs));
        }
    }

    private static void CheckClient(IEnumerable<Operation> reads)
    {
        Operation? before = null;
        foreach (Operation read in reads)
        {
            Require.That(
                before is null || read.Found!.Version >= before.Found!.Version || read.InvokedNs < before.ReturnedNs,
                $"P8: {read} shows version {read.Found!.Version}, "
                    + $"but the same client saw version {before?.Found!.Version} in {before}"
            );
            before = read;
        }
    }

    private static void CheckLog(RunRecord record, IEnumerable<Operation> reads)
    {
        Operation? before = null;
        foreach (Operation read in reads)
        {
            if (before is { Found: { } was } && read.Found is { } now)
            {
                Require.That(
                    now.Version >= was.Version,
                    $"P8: {read} shows version {now.Version}, but {before} at an earlier index shows version {was.Version}"
                );
                Require.That(
                    now.Version != was.Version || now.State == was.State,
                    $"P8: version {now.Version} is {was.State} in {before} and {now.State} in {read}"
                );
                bool stays = was.IsFinished && !record.MayHaveBeenRevived(read.Job!.Value, was.State, before.Index, read.Index);
                bool isLate =
                    stays
                    && was is { State: JobState.Dead, Attempts: [.., { Outcome: AttemptOutcome.Expired }] }
                    && now.State == JobState.Succeeded
                    && MayBeAcked(record, before, read);
                // A dead job becomes cancelled once it has been moved to a dead letter queue in another shard.
                bool isMoved = was.State == JobState.Dead && now is { State: JobState.Cancelled, MovedTo: not null };
                bool isReleased = was.HoldsGroup && now.State == JobState.Cancelled && MayBeCancelled(record, before, read);
                Require.That(
                    !stays || now.State == was.State || isLate || isMoved || isReleased,
                    $"P8: {was.State} in {before} became {now.State} in {read}"
                );
            }

            before = read;
        }
    }

    private static bool MayBeCancelled(RunRecord record, Operation after, Operation through) =>
        record.BulkChangesAffecting(BulkAction.Cancel, through.Job!.Value).Any()
        || record
            .CallsByJob[through.Job!.Value.Key()]
            .Any(call =>
                call.Kind == OperationKind.Cancel
                && (call.IsOpen || (call.IsOk && call.Index >= after.Index && call.Index <= through.Index))
            );

    private static bool MayBeAcked(RunRecord record, Operation after, Operation through) =>
        record
            .CallsByJob[through.Job!.Value.Key()]
            .Any(call =>
                call.Kind == OperationKind.Ack
                && (call.IsOpen || (call.TokenAccepted && call.Index >= after.Index && call.Index <= through.Index))
            );
}
