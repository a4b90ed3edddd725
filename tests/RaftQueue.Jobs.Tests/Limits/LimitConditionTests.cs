using RaftQueue.Jobs.Tests.Support;

namespace RaftQueue.Jobs.Tests.Limits;

public sealed class LimitConditionTests
{
    [Theory]
    [InlineData(4, ResultCode.Ok)]
    [InlineData(5, ResultCode.VersionMismatch)]
    public void AConditionAppliesFromVersion5(byte version, ResultCode expected)
    {
        using var shard = new Shard { ClusterVersion = version };
        Assert.Equal(
            expected,
            shard.RunAs(null, CommandType.PutLimit, Bodies.PutLimit("l", new(1, null), condition: WriteCondition.Exists))
        );
    }

    [Fact]
    public void EverySettingChangesTheTag()
    {
        Limit[] limits =
        [
            new(null, null),
            new(0, null),
            new(1, null),
            new(0, null, true),
            new(0, new(1, 1, 1)),
            new(0, new(2, 1, 1)),
            new(0, new(1, 2, 1)),
            new(0, new(1, 1, 2)),
        ];
        Assert.Distinct(limits.Select(WriteCondition.TagOf));
    }
}
