using RaftQueue.Jobs;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.JobService;

/// <summary>The result of an enqueue.</summary>
/// <param name="IsSingle">Whether the request was a single job instead of a batch.</param>
public readonly record struct EnqueueOutcome(CommandOutcome Outcome, bool IsSingle) : ICommandResult
{
    /// <summary>If the state or a quota was full, the sentences that say how much of it is history.</summary>
    public string? HistoryShare { get; init; }

    /// <summary>The dependencies that other shards reported as missing, each with the index of the dependent job.</summary>
    internal List<(int Job, JobId Id)>? Missing { get; init; }

    /// <summary>
    /// Returns a reader that is positioned at the <see cref="SingleEnqueueView"/> of a single job, or at the body that
    /// holds a batch's <see cref="EnqueueRow"/>s (see <see cref="ResultRows"/>).
    /// </summary>
    public MessagePackReader OpenJobs() => CommandOutcomes.BodyOf(Outcome);

    /// <summary>Returns the ids of a batch's jobs, in the order of the request.</summary>
    public JobId[] ReadIds()
    {
        MessagePackReader body = OpenJobs();
        bool isRead = body.TryOpenRows(out int count);
        var ids = new JobId[count];
        for (int i = 0; i < count && isRead; i++)
        {
            isRead = EnqueueRow.TryRead(ref body, out EnqueueRow row);
            ids[i] = new JobId(row.Sequence, Outcome.Shard, row.Slot);
        }

        Invariant.That(isRead, "the result of an enqueue can be read");
        return ids;
    }

    /// <summary>
    /// For <see cref="ResultCode.UniqueConflict"/> and <see cref="ResultCode.JobNotFound"/>, returns the index of each offending
    /// job with the key's holder or the missing dependency. The id is null if an earlier job of the batch holds the key.
    /// </summary>
    public IReadOnlyList<(int Job, JobId? Other, ResultCode Code)> ReadRejections()
    {
        var jobs = new List<(int, JobId?, ResultCode)>();
        if (
            !CommandResultReader.TryRead(Outcome.Result.Span, out CommandResultReader result)
            || !result.Body.TryOpenRows(out int count)
        )
            return jobs;
        for (int i = 0; i < count && RejectionRow.TryRead(ref result.Body, out RejectionRow row); i++)
        {
            JobId? other = row is { HolderSequence: { } sequence, HolderSlot: { } slot }
                ? new JobId(sequence, Outcome.Shard, slot)
                : null;
            if (
                row.HolderSequence == MissingDependencies.Placeholder.Sequence
                && Missing?.FindIndex(one => one.Job == row.JobIndex) is >= 0 and int at
            )
                other = Missing[at].Id;
            jobs.Add((row.JobIndex, other, row.Code));
        }

        return jobs;
    }
}
