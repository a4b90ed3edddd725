using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>Writes the parts of a <see cref="JobView"/> that describe the job's dependencies and dependents.</summary>
internal sealed class DependencyViews(ShardState state) : JobStorePart(state)
{
    private const int MaxShownDependents = 100;

    private readonly Dependencies _dependencies = state.Dependencies;

    /// <summary>
    /// Writes all of a job's dependencies as an array of <see cref="DependencyRow"/>s. Each row includes the dependency's result
    /// or error, unless that would exceed the limit on their total size.
    /// </summary>
    public void WriteAll(in MessagePackWriter writer, in JobRecord job, StoredDependencies stored, int maxResultBytes)
    {
        int bytesLeft = Math.Min(maxResultBytes, JobLimits.MaxDependencyResultBytes);
        int firstUnsettled = stored.FindFirstUnsettled();
        writer.WriteArrayHeader(stored.Count);
        for (int i = 0; i < stored.Count; i++)
        {
            DependencyRecord record = _dependencies[stored[i]];
            int length = _dependencies.OutcomeLength(record);
            bool isOmitted = length > bytesLeft;
            if (!isOmitted)
                bytesLeft -= length;
            WriteRow(writer, job, stored.RunsAfterFailureOf(i), i < firstUnsettled, record, isOmitted);
        }
    }

    /// <summary>
    /// Writes one page of a job's dependencies as <c>[ total, [ row, … ] ]</c>. A page ends early instead of omitting a large
    /// result, but its first row is always included.
    /// </summary>
    public void WritePage(in MessagePackWriter writer, in JobRecord job, int first, int maxRows)
    {
        var stored = new StoredDependencies(_jobs.Rare(job).DependsOn);
        int count = 0;
        for (long bytes = 0; count < maxRows && first + count < stored.Count; count++)
        {
            bytes += _dependencies.OutcomeLength(_dependencies[stored[first + count]]);
            if (count > 0 && bytes > JobLimits.MaxDependencyResultBytes)
                break;
        }

        writer.WriteRecordHeader(2);
        writer.WriteInt64(stored.Count);
        writer.WriteArrayHeader(count);
        int firstUnsettled = stored.FindFirstUnsettled();
        for (int i = first; i < first + count; i++)
            WriteRow(writer, job, stored.RunsAfterFailureOf(i), i < firstUnsettled, _dependencies[stored[i]], isOmitted: false);
    }

    /// <summary>
    /// Writes up to <see cref="MaxShownDependents"/> jobs of this shard that depend on this job, each as a
    /// <see cref="DependentRow"/>.
    /// </summary>
    public void WriteDependents(in MessagePackWriter writer, in JobRecord job)
    {
        var links = new List<DependencyLink>();
        if (_dependencies.TryFindCurrent(job.Sequence, out long slot))
        {
            DependencyLink link = default;
            while (links.Count < MaxShownDependents && _dependencies.TryNextLink(slot, ref link) && !link.IsRemote)
            {
                // A job that has waited for this one with both failure policies has two adjacent links.
                if (links.Count == 0 || links[^1].Dependent != link.Dependent)
                    links.Add(link);
            }
        }

        writer.WriteArrayHeader(links.Count);
        foreach (DependencyLink link in links)
        {
            writer.WriteRecordHeader(DependentRow.RequiredFields);
            writer.WriteUInt64(link.Dependent);
            writer.WriteInt64(link.DependentSlot);
        }
    }

    /// <summary>
    /// Returns the size of the dependencies, with their results and errors, that a lease of this job delivers.
    /// </summary>
    public long ResultBytes(in JobRecord job)
    {
        if (_dependencies.IsEmpty)
            return 0;
        var stored = new StoredDependencies(_jobs.Rare(job).DependsOn);
        long bytes = 0;
        for (int i = 0; i < stored.Count; i++)
            bytes += _dependencies.OutcomeLength(_dependencies[stored[i]]);
        return Math.Min(bytes, JobLimits.MaxDependencyResultBytes) + (stored.Count * QueueBytes.PerDependency);
    }

    private void WriteRow(
        in MessagePackWriter writer,
        in JobRecord job,
        bool runsAfterFailure,
        bool isSettled,
        in DependencyRecord record,
        bool isOmitted
    )
    {
        bool isMet =
            isSettled
            || record.HasSucceeded
            || (
                runsAfterFailure
                && record.Status != DependencyStatus.Pending
                && !_dependencies.Unmet.Any(job.Sequence, UnmetDependency.Failed, record.Number, record.Number)
            );
        JobState? shown = StateOf(record, job, isSettled);
        bool hasFailed = shown is JobState.Dead or JobState.Cancelled;
        RecordWriter row = writer.WriteRecordHeader(DependencyRow.RequiredFields);
        writer.WriteUInt64(record.Job.Sequence);
        writer.WriteInt64(record.Job.Slot);
        writer.WriteInt64(record.Job.Shard.Value);
        writer.WriteInt64OrNil((byte?)shown);
        writer.WriteBool(job.AwaitsDependencies && !isMet);
        writer.WriteBinaryOrNil(record.HasSucceeded && !isOmitted ? _dependencies.ReadOutcome(record) : default);
        writer.WriteBool(isOmitted && (record.HasSucceeded || hasFailed));
        if (row.BeginOptional(hasFailed && record.Reason != JobReason.None))
            writer.WriteInt64((byte)record.Reason);
        if (row.BeginOptional(hasFailed && !isOmitted && !record.Outcome.IsNone))
            writer.WriteString(_dependencies.ReadOutcome(record));
    }

    private JobState? StateOf(in DependencyRecord record, in JobRecord dependent, bool isSettled)
    {
        if (record.HasSucceeded)
            return JobState.Succeeded;

        // A job that is neither blocked nor finished may have been unblocked by the failure of this dependency
        // (onDependencyFailure: run). The job keeps showing that failure even if the dependency has since been retried.
        bool isReleased = isSettled || (!dependent.AwaitsDependencies && !dependent.State.IsFinished());
        if (record.Status != DependencyStatus.Pending || isReleased)
            return record.WasCancelled ? JobState.Cancelled : JobState.Dead;
        return _state.TryFind(record.Job, out JobRecord job) ? job.State : null;
    }
}
