using System.Runtime.CompilerServices;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime.Tests;

public sealed class PendingReadTests
{
    [Fact]
    public async Task TheFirstResponseWins()
    {
        var completion = new TaskCompletionSource<ReadOutcome>();
        PendingUserRead read = Read(completion);
        Assert.False(read.IsCompleted);
        Assert.True(read.TryGiveUp(ReadOutcome.Behind(default)));
        Assert.True(read.IsCompleted);
        read.Undecided();
        Assert.Equal(ReadOutcome.Behind(default), await completion.Task);
    }

    /// <summary>
    /// A completed read must drop its response, because a loop can hold thousands of reads while it responds to them, and each
    /// response can be a megabyte.
    /// </summary>
    [Fact]
    public void ACompletedReadDoesNotRetainItsResponse()
    {
        (PendingUserRead read, WeakReference response) = CreateCompletedRead();
        GC.Collect();
        Assert.False(response.IsAlive);
        Assert.True(read.IsCompleted);
    }

    private static PendingUserRead Read(TaskCompletionSource<ReadOutcome> completion) =>
        new PendingStateRead<int>(default, 0, 0, static (_, _, _) => true, completion);

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static (PendingUserRead Read, WeakReference Given) CreateCompletedRead()
    {
        byte[] response = new byte[100_000];
        PendingUserRead read = Read(new TaskCompletionSource<ReadOutcome>());
        Assert.True(read.TryGiveUp(new ReadOutcome(true, true, default, new LogIndex(1), response)));
        return (read, new WeakReference(response));
    }
}
