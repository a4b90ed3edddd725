using RaftQueue.Jobs.Structures;

namespace RaftQueue.Jobs;

/// <summary>
/// For each job, the dependencies that keep it from running. The entries are maintained in every job state, even while the job is
/// dead, so that a retry needs only one lookup regardless of the number of dependencies.
/// </summary>
/// <param name="tree">
/// One entry per unmet dependency: the waiting job, the reason combined with the dependency record's number, and that record's
/// slot.
/// </param>
internal sealed class UnmetDependencies(OrderedTree tree)
{
    private const int ReasonShift = 52;

    private static ReadOnlySpan<UnmetDependency> MostCommonFirst =>
        [UnmetDependency.Pending, UnmetDependency.Failed, UnmetDependency.Lost, UnmetDependency.MustRun];

    /// <summary>
    /// Returns the most severe reason why the job's dependencies keep it from running, and sets <c>record</c> to the oldest
    /// dependency record with that reason.
    /// </summary>
    public UnmetDependency Worst(ulong dependent, out long record)
    {
        long key = Dependencies.Key(dependent);
        record = 0;
        if (tree.Count == 0 || !tree.TryNext(new TreeEntry(key, 0, 0), out TreeEntry first) || first.Major != key)
            return UnmetDependency.None;
        record = first.Value;
        return (UnmetDependency)(first.Minor >> ReasonShift);
    }

    /// <summary>Returns whether any dependency whose record has a number in this range is unmet for this reason.</summary>
    public bool Any(ulong dependent, UnmetDependency reason, ulong firstNumber, ulong lastNumber = (1UL << ReasonShift) - 1) =>
        tree.TryNext(Entry(dependent, record: 0, firstNumber, reason), out TreeEntry next)
        && next.IsBefore(Entry(dependent, TreeEntry.MaxValue, lastNumber, reason));

    /// <summary>Returns whether a rejected event keeps the job from running, directly or through other jobs.</summary>
    public bool AnyRejected(ulong dependent) => tree.Count > 0 && Any(dependent, UnmetDependency.Rejected, firstNumber: 0);

    /// <summary>Records why a dependency that has no entry is unmet.</summary>
    public void Add(ulong dependent, long record, ulong recordNumber, UnmetDependency reason) =>
        tree.Insert(Entry(dependent, record, recordNumber, reason));

    /// <summary>Records that one dependency of a job is met, and returns why it was unmet.</summary>
    public UnmetDependency Remove(ulong dependent, long record, ulong recordNumber)
    {
        foreach (UnmetDependency reason in MostCommonFirst)
        {
            if (!tree.Remove(Entry(dependent, record, recordNumber, reason)))
                continue;
            if (reason is UnmetDependency.Failed or UnmetDependency.Lost)
                tree.Remove(Entry(dependent, record, recordNumber, UnmetDependency.Rejected));
            return reason;
        }

        return UnmetDependency.None;
    }

    private static TreeEntry Entry(ulong dependent, long record, ulong recordNumber, UnmetDependency reason) =>
        new(Dependencies.Key(dependent), ((long)reason << ReasonShift) | (long)recordNumber, record);
}
