using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.Tests;

/// <summary>
/// Each log entry has an apply level, the version of the rules for applying it. A build that does not know that level must not
/// change the state.
/// </summary>
public sealed class ApplyLevelTests
{
    [Theory]
    [InlineData(0)]
    [InlineData(EntryHeader.CurrentApplyLevel + 1)]
    public void AnEntryWithAnUnknownApplyLevelIsNotApplied(byte level)
    {
        using var replica = new Replica();
        byte[] known = Entries.Build(
            1,
            1_000,
            [new Command(CommandType.Enqueue, new Incarnation(1), 1, Bodies.Enqueue("mail", single: true, []))]
        );
        byte[] entry = [.. known];
        Assert.True(EntryHeader.TryRead(entry, out EntryHeader header));
        (header with { ApplyLevel = level }).Seal(entry);

        Assert.Throws<InvariantViolationException>(() => replica.Apply(entry));
        Assert.Equal(LogIndex.Zero, replica.Store.AppliedIndex);
        replica.Apply(known);
        Assert.Equal(1, replica.Store.AppliedIndex.Value);
    }
}
