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
            Assert.True(_table.TryAdd(Request(60)));
            Assert.False(_table.TryAdd(Request(60)));
            Assert.True(_table.TryTake(default, _number - 1, out PendingRequest? request));
            Assert.Equal(60, request!.Body.Length);
            Assert.False(_table.TryTake(default, _number - 1, out _));
        }

        for (int i = 0; i < 3; i++)
            Assert.True(_table.TryAdd(Request(1)));
        Assert.False(_table.TryAdd(Request(1)));
        Assert.Equal(3, _table.Count);
    }

    [Fact]
    public void RequestsThatFinishWorkHaveTwiceTheCapacity()
    {
        Assert.True(_table.TryAdd(Request(100)));
        Assert.False(_table.TryAdd(Request(1)));
        Assert.True(_table.TryAdd(Request(100, finishing: true)));
        Assert.False(_table.TryAdd(Request(1, finishing: true)));
    }

    private PendingRequest Request(int bytes, bool finishing = false) =>
        new(TaskCreationOptions.None)
        {
            Number = ++_number,
            Shard = new ShardId(0),
            Type = finishing ? CommandType.Ack : CommandType.Enqueue,
            Body = new byte[bytes],
            ArrivedMicroseconds = 0,
            DeadlineMicroseconds = 0,
        };
}
