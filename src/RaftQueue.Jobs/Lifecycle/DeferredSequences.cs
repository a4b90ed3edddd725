using RaftQueue.Jobs.Structures;

namespace RaftQueue.Jobs;

/// <summary>
/// The members of ordered batches whose outcomes the current command has deferred. If a later member's outcome were applied, its
/// follow-up jobs would overtake theirs, and a crash would repeat the earlier job after the later one.
/// </summary>
internal sealed class DeferredSequences(JobGroups groups)
{
    private readonly List<(long Queue, long Group, long Turn, ResultCode Code)> _members = [];

    public bool IsEmpty => _members.Count == 0;

    public void Clear() => _members.Clear();

    /// <summary>Records why a job's outcome was deferred, if members of a sequence may follow the job.</summary>
    public void Add(QueueState queue, long slot, in JobRecord job, ResultCode code)
    {
        if (TryGetTurn(queue, slot, job, out long turn))
            _members.Add((job.Queue, groups.GroupOf(job), turn, code));
        else if (job.Has(JobFlags.HasGroupSlot)) // After an expiry, the group has admitted its first member again.
            _members.Add((job.Queue, groups.GroupOf(job), long.MinValue, code));
    }

    /// <summary>Returns why the outcome of an earlier member of the job's sequence was deferred, or null if none was.</summary>
    public ResultCode? Find(QueueState queue, long slot, in JobRecord job)
    {
        if (!TryGetTurn(queue, slot, job, out long turn))
            return null;
        (long page, long group) = (job.Queue, groups.GroupOf(job));
        int index = _members.FindIndex(member => member.Queue == page && member.Group == group && member.Turn < turn);
        return index < 0 ? null : _members[index].Code;
    }

    private static bool TryGetTurn(QueueState queue, long slot, in JobRecord job, out long turn)
    {
        TreeEntry position = default;
        bool isMember = job.Has(JobFlags.Grouped) && queue.Groups.TryGetPosition(slot, out position);
        turn = position.Minor;
        return isMember;
    }
}
