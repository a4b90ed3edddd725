using System.Runtime.CompilerServices;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime.Tests;

public sealed class PendingReadTests
{
    [Fact]
    public async Task TheFirstAnswerCounts()
    {
        var completion = new TaskCompletionSource<ReadOutcome>();
        PendingUserRead read = Read(completion);
        Assert.False(read.IsAnswered);
        Assert.True(read.TryGiveUp(ReadOutcome.Behind(default)));
        Assert.True(read.IsAnswered);
        read.Undecided();
        Assert.Equal(ReadOutcome.Behind(default), await completion.Task);
    }

    /// <summary>
    /// A loop keeps thousands of reads in its lists while it responds to them, and each response can contain a job of a megabyte.
    /// </summary>
    [Fact]
    public void WhoKeepsTheQuestionKeepsNoAnswer()
    {
        (PendingUserRead read, WeakReference given) = Answered();
        GC.Collect();
        Assert.False(given.IsAlive);
        Assert.True(read.IsAnswered);
    }

    private static PendingUserRead Read(TaskCompletionSource<ReadOutcome> completion) =>
        new PendingStateRead<int>(default, 0, 0, static (_, _, _) => true, completion);

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static (PendingUserRead Read, WeakReference Given) Answered()
    {
        byte[] given = new byte[100_000];
        PendingUserRead read = Read(new TaskCompletionSource<ReadOutcome>());
        Assert.True(read.TryGiveUp(new ReadOutcome(true, true, default, new LogIndex(1), given)));
        return (read, new WeakReference(given));
    }
}
