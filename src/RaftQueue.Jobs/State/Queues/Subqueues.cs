using RaftQueue.Jobs.Structures;
using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.State;

/// <summary>
/// The ready jobs of one queue that take turns by group (see <see cref="GroupTurns"/>). A subqueue consists of a head and the
/// jobs behind it, its backlog. An empty subqueue takes no space.
/// </summary>
internal sealed class Subqueues(PageStore pages, PageNumber queue, int headerOffset)
{
    public const int HeaderSize = 2 * OrderedTree.HeaderSize;

    // Layout of a position: 4 bits of priority, 1 bit that is set if the turn is the one at which the job joined the backlog, and
    // 51 bits for the turn. The first entry of a subqueue is its head.
    private const int PriorityShift = 52;
    private const long BacklogBit = 1L << 51;

    // Every job, as (subqueue hash, position, slot).
    private readonly OrderedTree _jobs = new(pages, queue, headerOffset);

    // The jobs that joined a backlog, even if they are now heads, as (due time, sequence, slot).
    private readonly OrderedTree _byAge = new(pages, queue, headerOffset + OrderedTree.HeaderSize);

    /// <summary>Identifies a subqueue. If two 48-bit hashes collide, their jobs share one subqueue.</summary>
    public readonly record struct Key(long Hash, int Priority);

    /// <summary>The earliest due time of the jobs that joined a backlog, or null if there are none.</summary>
    public long? OldestRunAt => _byAge.TryFirst(out TreeEntry oldest) ? oldest.Major : null;

    /// <summary>Returns whether two entries belong to the same subqueue.</summary>
    public static bool AreTogether(in TreeEntry one, in TreeEntry other) =>
        one.Major == other.Major && one.Minor >> PriorityShift == other.Minor >> PriorityShift;

    public static long TurnOf(in TreeEntry entry) => entry.Minor & (BacklogBit - 1);

    public bool IsEmpty(Key key) => CopyFirst(key, stackalloc TreeEntry[1]) == 0;

    /// <summary>Copies the first jobs of a subqueue, as many as fit, and returns their number.</summary>
    public int CopyFirst(Key key, Span<TreeEntry> into)
    {
        TreeEntry start = EntryOf(key, position: 0, slot: 0);
        int count = _jobs.CopyAfter(start, into);
        while (count > 0 && !AreTogether(start, into[count - 1]))
            count--;
        return count;
    }

    /// <summary>Finds the job that follows <c>after</c>, even if <c>after</c> has since been removed.</summary>
    public bool TryNext(in TreeEntry after, out TreeEntry next) => _jobs.TryNext(after, out next);

    /// <summary>Like <see cref="TryNext"/>, among the jobs that have joined a backlog, in the order of their due times.</summary>
    public bool TryNextByAge(in TreeEntry after, out TreeEntry next) => _byAge.TryNext(after, out next);

    public bool HasJoinedBacklog(long slot, in JobRecord job) =>
        _byAge.TryNext(AgeOf(job, slot - 1), out TreeEntry found) && found == AgeOf(job, slot);

    public void AddHead(Key key, long turn, long slot) =>
        Invariant.That(_jobs.Insert(EntryOf(key, turn, slot)), "a job is added to its subqueue only once");

    public void RemoveHead(in TreeEntry head, in JobRecord job)
    {
        _jobs.Remove(head);
        _byAge.Remove(AgeOf(job, head.Value));
    }

    /// <summary>Gives the head of a subqueue a new turn, which keeps it ahead of the backlog.</summary>
    public void SetTurn(Key key, in TreeEntry head, long turn)
    {
        _jobs.Remove(head);
        AddHead(key, turn, head.Value);
    }

    /// <summary>Adds a job to a backlog, which is ordered by the turn in <see cref="JobRecord.Previous"/>.</summary>
    public void AddToBacklog(Key key, long slot, in JobRecord job)
    {
        Invariant.That(_jobs.Insert(EntryOf(key, BacklogBit | job.Previous, slot)), "a job is added to its subqueue only once");
        _byAge.Insert(AgeOf(job, slot));
    }

    /// <summary>Removes a job from a backlog. Returns false if it is not in that backlog.</summary>
    public bool TryRemoveFromBacklog(Key key, long slot, in JobRecord job) =>
        _jobs.Remove(EntryOf(key, BacklogBit | job.Previous, slot)) && _byAge.Remove(AgeOf(job, slot));

    private static TreeEntry EntryOf(Key key, long position, long slot) =>
        new(key.Hash, ((long)key.Priority << PriorityShift) | position, slot);

    private static TreeEntry AgeOf(in JobRecord job, long slot) => new(job.RunAt, (long)job.Sequence, slot);
}
