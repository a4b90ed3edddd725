using RaftQueue.Jobs.Structures;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// Stores the results and errors of dependencies. A job of another shard has one record for each subscription, and many jobs can
/// fail with the same error, so these records share one copy.
/// </summary>
internal sealed partial class Dependencies
{
    public int OutcomeLength(in DependencyRecord record) =>
        record.Outcome.IsNone ? record.SharedResultLength : blobs.Length(record.Outcome);

    /// <summary>Returns a copy of <see cref="DependencyRecord.Outcome"/>, which is empty if there is none.</summary>
    public byte[] ReadOutcome(in DependencyRecord record)
    {
        if (record.IsResultInJob)
            return jobs.ResultOf(jobs.Load(record.Job.Slot)).ToArray();
        byte[] outcome = new byte[OutcomeLength(record)];
        if (outcome.Length > 0)
            blobs.Read(record.Outcome, outcome);
        return outcome;
    }

    /// <summary>Must be called before a job loses its result. Returns the number of bytes that its dependents needed.</summary>
    public int CopyResult(in JobRecord job)
    {
        if (job.State != JobState.Succeeded || !TryFindCurrent(job.Sequence, out long slot) || !this[slot].IsResultInJob)
            return 0;
        _records.Write(slot, this[slot] with { Outcome = blobs.Write(jobs.ResultOf(job)) });
        return this[slot].SharedResultLength;
    }

    /// <summary>
    /// Replaces the reason and error in a record. They outlast a retry, because a dependent may already be acting on the failure.
    /// </summary>
    public void SetFailure(long slot, JobReason reason, ReadOnlySpan<byte> error, bool dependsOnRejection = false)
    {
        DependencyRecord record = this[slot];
        Invariant.That(!record.HasSucceeded, "a recorded success is final");
        if (
            record.Reason == reason
            && record.DependsOnRejection == dependsOnRejection
            && error.SequenceEqual(ReadOutcome(record))
        )
            return;
        FreeOutcome(slot, record);
        (record.Reason, record.Outcome, record.DependsOnRejection) = (reason, BlobRef.None, dependsOnRejection);
        if (!error.IsEmpty)
        {
            (record.Outcome, long hash, bool isShared) = FindOrWriteOutcome(error);
            if (isShared)
                _outcomes.Insert(OutcomeEntry(slot, hash));
        }

        _records.Write(slot, record);
    }

    /// <summary>
    /// Notifies the dependents of a job that has already failed if an event on which it depends has since been rejected or
    /// reopened. Passing this on link by link spares a redrive from searching the graph.
    /// </summary>
    public void UpdateRejection(ulong sequence, long now)
    {
        if (!TryFindCurrent(sequence, out long slot) || this[slot] is not { Status: DependencyStatus.Failed } record)
            return;
        if (record.DependsOnRejection == Unmet.AnyRejected(sequence))
            return;
        record.DependsOnRejection = !record.DependsOnRejection;
        _records.Write(slot, record);
        Change(slot, record.Status, record.WasCancelled, default, now);
    }

    private void FreeOutcome(long slot, in DependencyRecord record)
    {
        if (record.Outcome.IsNone)
            return;
        bool mayBeShared = !record.HasSucceeded || record.Indexing == DependencyIndexing.ByNumber;
        long hash = record.HasSucceeded ? record.ResultHash : HashOf(ReadOutcome(record));
        bool isInUse = mayBeShared && _outcomes.Remove(OutcomeEntry(slot, hash)) && TryFindOutcome(hash, out _);
        if (!isInUse)
            blobs.Free(record.Outcome);
    }

    /// <summary>Returns a stored copy of an outcome. The copy cannot be shared if a different one has the same hash.</summary>
    private (BlobRef Blob, long Hash, bool IsShared) FindOrWriteOutcome(ReadOnlySpan<byte> outcome)
    {
        long hash = HashOf(outcome);
        if (!TryFindOutcome(hash, out long slot))
            return (blobs.Write(outcome), hash, true);
        return outcome.SequenceEqual(ReadOutcome(this[slot]))
            ? (this[slot].Outcome, hash, true)
            : (blobs.Write(outcome), hash, false);
    }

    private bool TryFindOutcome(long hash, out long slot)
    {
        bool isFound = _outcomes.TryNext(OutcomeEntry(0, hash), out TreeEntry first) && first.Major == hash;
        slot = first.Value;
        return isFound;
    }

    private static long HashOf(ReadOnlySpan<byte> outcome) => (long)(StableHash.Hash64(outcome) & TreeEntry.MaxMajor);

    private static TreeEntry OutcomeEntry(long slot, long hash) => new(hash, 0, slot);
}
