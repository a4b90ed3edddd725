using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;

namespace RaftQueue.Jobs.Tests.Bulk;

/// <summary>Both sides of the gates for the filters and the skip reasons of cluster version 5.</summary>
public sealed class SkipReasonTests
{
    [Theory]
    [InlineData(4, "done 1/1/0")]
    [InlineData(5, "done 0/0/0")]
    public void AnEarlierVersionSkipsTheFieldsThatItDoesNotKnow(byte version, string progress)
    {
        using Shard shard = Create(version);
        shard.EnqueueMany("q", 1);
        OperationId cancel = shard.Begin(BulkAction.Cancel, new ModelFilter { Schedule = "s", FailedAfter = 1 });
        Assert.Equal(progress, shard.Replica.Operation(cancel));
    }

    [Theory]
    [InlineData(4, "done 2/0/2")]
    [InlineData(5, "done 2/0/2 SameQueue=2")]
    public void ReasonsAreRecordedFromVersion5(byte version, string progress)
    {
        using Shard shard = Create(version);
        shard.EnqueueMany("q", 2);
        Assert.Equal(progress, shard.Replica.Operation(shard.Begin(BulkAction.Move, new ModelFilter(), to: "q")));
    }

    private static Shard Create(byte version) => new() { ClusterVersion = version };
}
