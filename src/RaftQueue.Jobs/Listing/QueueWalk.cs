using RaftQueue.Jobs.Structures;

namespace RaftQueue.Jobs;

/// <summary>
/// Visits the jobs that a filter's queue and states allow, in the order of the queues' own trees and lists. Entries may be
/// applied between <see cref="Suspend"/> and <see cref="TryResume"/>. A job that does not change is visited exactly once.
/// </summary>
internal sealed class QueueWalk(ShardState state) : JobStorePart(state)
{
    // A job that has joined the backlog of a subqueue moves when it becomes the head, so it is visited only by its age. Those
    // jobs come first, because a first page would otherwise skip up to one head for each group.
    private static readonly OperationStage[] Order =
    [
        OperationStage.Subqueues,
        OperationStage.Returned,
        .. Enumerable.Range(0, QueueState.Priorities).Reverse().Select(priority => OperationStage.Ready + (byte)priority),
        OperationStage.Limited,
        OperationStage.Leased,
        OperationStage.Scheduled,
        OperationStage.Retries,
        OperationStage.Dependent,
        OperationStage.Blocked,
        OperationStage.Dead,
        OperationStage.Finished,
        OperationStage.KeptEvents,
    ];

    public static int Parts => Order.Length;

    /// <summary>
    /// Makes a position, which is untrusted, point to a job that is still in its list. Returns false if that job has left, and
    /// this node no longer knows its neighbors.
    /// </summary>
    public bool TryResume(scoped in JobFilter filter, ref WalkPosition at)
    {
        QueueState? queue = filter.Queue.IsEmpty ? _queues.InDirectorySlot(at.Queue) : _queues.Find(filter.Queue);
        if (queue is not null && queue.DirectorySlot != at.Queue)
            at = new WalkPosition { Queue = queue.DirectorySlot };
        if (queue is null || at.Part == Parts || Order[at.Part].IsInTree() || at.Entry.Value == 0)
            return true;
        OperationStage stage = Order[at.Part];
        var mark = new ListMark(at.Index, (ulong)at.Entry.Minor, at.Fence);
        RecentUnlinks unlinks = _state.UnlinksOf(StateOf(stage));
        if (at.Index < unlinks.KnownSince || at.Index > _state.Root.AppliedIndex)
        {
            return IsIn(queue, stage, at.Entry.Value, out JobRecord same)
                && (same.Sequence, same.Version) == (mark.Sequence, at.Entry.Major);
        }

        long slot = unlinks.Follow(at.Entry.Value, ref mark, IsBackward(stage));
        // Without a known unlink, a job can only have left at the head.
        if (slot != 0 && !(IsIn(queue, stage, slot, out JobRecord job) && mark.Covers(job.Sequence, job.Fence)))
            slot = IsBackward(stage) ? 0L : queue.ListOf(stage).Head;
        MoveInList(ref at, slot);
        return true;
    }

    /// <summary>Takes one step of bounded cost, and returns false at the end of the walk.</summary>
    /// <param name="slot">The job that the step has visited, or 0.</param>
    public bool TryStep(scoped in JobFilter filter, ref WalkPosition at, out long slot, out JobRecord job)
    {
        (slot, job) = (0, default);
        QueueState? queue = filter.Queue.IsEmpty ? _queues.InDirectorySlot(at.Queue) : _queues.Find(filter.Queue);
        if (
            queue is { IsDeleted: false }
            && (filter.AllowedQueues.IsEmpty || QueuePatterns.Match(filter.AllowedQueues, queue.Name))
        )
        {
            for (; at.Part < Parts; (at.Part, at.Entry) = (at.Part + 1, default))
            {
                OperationStage stage = Order[at.Part];
                if (!MayHaveMatches(filter, queue, stage) || !TryVisit(queue, stage, ref at, out slot, out job))
                    continue;
                bool mayBeHead = stage != OperationStage.Subqueues && slot != 0 && job.State == JobState.Ready;
                if (mayBeHead && queue.Record.JobsInSubqueues > 0 && queue.Subqueues.HasJoinedBacklog(slot, job))
                    slot = 0;
                return true;
            }
        }

        if (!filter.Queue.IsEmpty)
            return false;
        at = new WalkPosition { Queue = _queues.NextDirectorySlot(at.Queue) };
        return at.Queue != 0;
    }

    /// <summary>Adds what <see cref="TryResume"/> needs to recognize the next job of a list.</summary>
    public void Suspend(ref WalkPosition at)
    {
        if (at.Part == Parts || Order[at.Part].IsInTree() || at.Entry.Value == 0)
            return;
        JobRecord next = _jobs.Load(at.Entry.Value);
        at.Entry = new TreeEntry(next.Version, (long)next.Sequence, at.Entry.Value);
        (at.Index, at.Fence) = (_state.Root.AppliedIndex, next.Fence);
    }

    /// <summary>Returns the state of the jobs in a list, or one of their states.</summary>
    private static JobState StateOf(OperationStage list) =>
        list switch
        {
            OperationStage.Dependent => JobState.Blocked,
            OperationStage.Leased => JobState.Leased,
            < OperationStage.Dead => JobState.Ready,
            _ => JobState.Dead,
        };

    private static bool IsBackward(OperationStage list) => StateOf(list).IsFinished();

    private static bool MayHaveMatches(scoped in JobFilter filter, QueueState queue, OperationStage stage) =>
        JobFinder.CanMatch(filter, stage)
        && stage switch
        {
            OperationStage.Subqueues => queue.Record.JobsInSubqueues > 0,
            OperationStage.Limited => queue.Record.ReadyLimited > 0,
            OperationStage.Blocked => queue.Count(JobState.Blocked) > 0,
            OperationStage.Finished => HasAny(filter, queue, JobState.Succeeded) || HasAny(filter, queue, JobState.Cancelled),
            _ => true,
        };

    private static bool HasAny(scoped in JobFilter filter, QueueState queue, JobState state) =>
        filter.AllowsState(state) && queue.Count(state) > 0;

    private static void MoveInList(ref WalkPosition at, long slot) =>
        (at.Part, at.Entry) = (slot == 0 ? at.Part + 1 : at.Part, new TreeEntry(0, 0, slot));

    private bool TryVisit(QueueState queue, OperationStage stage, ref WalkPosition at, out long slot, out JobRecord job)
    {
        slot = Next(queue, stage, ref at.Entry);
        job = slot == 0 ? default : _jobs.Load(slot);
        if (slot != 0 && !stage.IsInTree())
            MoveInList(ref at, IsBackward(stage) ? job.Previous : job.Next);
        return slot != 0;
    }

    private long Next(QueueState queue, OperationStage stage, ref TreeEntry entry)
    {
        TreeEntry last = entry;
        return stage switch
        {
            OperationStage.Subqueues => queue.Subqueues.TryNextByAge(last, out entry) ? entry.Value : 0,
            OperationStage.Limited => queue.Limited.TryFirstFrom(
                last == default ? 0 : Math.Min(last.Minor + 1, TreeEntry.MaxMinor),
                out entry
            )
                ? entry.Value
                : 0,
            _ when stage.IsInTree() => queue.TryNext(stage, last, out entry) ? entry.Value : 0,
            _ when last.Value == 0 => IsBackward(stage) ? queue.ListOf(stage).Tail : queue.ListOf(stage).Head,
            _ => last.Value,
        };
    }

    /// <summary>Returns whether an untrusted slot holds a job whose links are those of the list, or of a similar one.</summary>
    private bool IsIn(QueueState queue, OperationStage stage, long slot, out JobRecord job)
    {
        job = _jobs.PageOf(slot) == default ? default : _jobs.Load(slot);
        return job.Queue == queue.Page.Value
            && !job.Has(JobFlags.Ghost)
            && job.HasLinks
            && (IsBackward(stage) ? job.State.IsFinished() : job.State == StateOf(stage));
    }
}
