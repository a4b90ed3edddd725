using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime.Tests;

public sealed class ReplyTableTests
{
    private readonly ReplyTable _table = new(maxRequests: 3, maxBytes: 100);
    private ulong _number;

    [Fact]
    public void ACompletedRequestFreesItsCapacity()
    {
        for (int i = 0; i < 10; i++)
        {
            Assert.Equal(NotAppliedReason.None, _table.Add(Request(60)));
            Assert.Equal(NotAppliedReason.Overloaded, _table.Add(Request(60)));
            Assert.True(_table.TryTake(default, _number - 1, out PendingRequest? request));
            Assert.Equal(60, request!.Body.Length);
            Assert.False(_table.TryTake(default, _number - 1, out _));
        }

        for (int i = 0; i < 3; i++)
            Assert.Equal(NotAppliedReason.None, _table.Add(Request(1)));
        Assert.Equal(NotAppliedReason.Overloaded, _table.Add(Request(1)));
        Assert.Equal(3, _table.Count);
    }

    [Fact]
    public void RequestsThatFinishWorkHaveTwiceTheCapacity()
    {
        Assert.Equal(NotAppliedReason.None, _table.Add(Request(100)));
        Assert.Equal(NotAppliedReason.Overloaded, _table.Add(Request(1)));
        Assert.Equal(NotAppliedReason.None, _table.Add(Request(100, finishing: true)));
        Assert.Equal(NotAppliedReason.Overloaded, _table.Add(Request(1, finishing: true)));
    }

    [Fact]
    public void ATokenBeyondItsShareMayOnlyFinishWork()
    {
        Assert.Equal(NotAppliedReason.None, _table.Add(Request(80, token: "a")));
        Assert.Equal(NotAppliedReason.RequestShareUsed, _table.Add(Request(1, token: "a")));
        Assert.Equal(NotAppliedReason.None, _table.Add(Request(10, token: "b")));
        Assert.Equal(NotAppliedReason.None, _table.Add(Request(1, finishing: true, token: "a")));
        Assert.True(_table.TryTake(default, 1, out _) && _table.TryTake(default, 4, out _));
        Assert.Equal(NotAppliedReason.None, _table.Add(Request(80, token: "a")));
    }

    private PendingRequest Request(int bytes, bool finishing = false, string? token = null) =>
        new(TaskCreationOptions.None)
        {
            Number = ++_number,
            Shard = new ShardId(0),
            Type = finishing ? CommandType.Ack : CommandType.Enqueue,
            Body = new byte[bytes],
            ShareName = token,
            ArrivedMicroseconds = 0,
        };
}
