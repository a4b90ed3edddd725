using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;

namespace RaftQueue.Jobs.Tests;

public sealed class GrantMemoryTests
{
    [Fact]
    public void ResumeStatesAreNotReadForAResponseThatHasNoMemory()
    {
        const int Jobs = 100;
        var state = new ModelResume(new string('1', 60_000));
        var output = new ApplyOutput { Local = Replica.Local, TryReserveGrant = (_, bytes) => bytes < 1 << 20 };
        using var shard = new Shard(new Replica { Output = output });
        shard.Enqueue("q", [.. Enumerable.Repeat(new PlainJob(), Jobs)]);
        ModelItem[] releases = [.. shard.Lease("q", Jobs).Select(token => new ModelItem(token) { Resume = state })];
        shard.Run(CommandType.Release, ItemBodies.Of(CommandType.Release, releases));

        long before = GC.GetAllocatedBytesForCurrentThread();
        shard.RunTogether([new Command(CommandType.Lease, Replica.Local, 1_000, Bodies.Lease(["q"], Jobs, maxBytes: 8 << 20))]);

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, Jobs * state.State.Length / 2);
        Assert.Equal(0, shard.Store.LeasableCount("q"u8));
    }
}
