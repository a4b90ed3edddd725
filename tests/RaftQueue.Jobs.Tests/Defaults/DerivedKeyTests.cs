using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;

namespace RaftQueue.Jobs.Tests.Defaults;

/// <summary>With <c>uniqueBy</c>, only the same work is a duplicate.</summary>
public sealed class DerivedKeyTests
{
    private static readonly string[] Pointers = ["/tenant", "/customer"];
    private static readonly PlainJob Export = new() { Payload = """{"tenant":1,"customer":7}""", Type = "export" };
    private static readonly PlainJob Erasure = Export with { Type = "erase" };

    private static DefaultsShard Create(byte version)
    {
        var q = new DefaultsShard(version);
        Assert.Equal(ResultCode.Ok, q.Set("uniqueBy", Pointers));
        return q;
    }

    [Theory]
    [InlineData(4, true)]
    [InlineData(5, false)]
    public void AnErasureIsNoDuplicateOfAnExport(byte version, bool isDropped)
    {
        using DefaultsShard q = Create(version);
        (JobId export, JobId erasure) = (q.Enqueue(Export), q.Enqueue(Erasure));
        Assert.Equal(isDropped, export == erasure);
        Assert.Equal((export, erasure), (q.Enqueue(Export), q.Enqueue(Erasure)));
        Assert.Equal("[1,7]", q[erasure]!.UniqueKey);
    }

    [Theory]
    [InlineData(4, """{"tenant":1,"Customer":7}""", """{"tenant":1,"Customer":8}""", true, false)]
    [InlineData(5, """{"tenant":1,"Customer":7}""", """{"tenant":1,"Customer":8}""", false, true)]
    [InlineData(5, """{"tenant":1,"Customer":"é"}""", """{ "tenant": 1, "Customer": "\u00e9" }""", true, true)]
    [InlineData(5, """{"tenant":1,"customer":null,"a":1}""", """{"tenant":1,"customer":null,"a":2}""", true, false)]
    [InlineData(5, """{"tenant":1,"customer":null}""", """{"tenant":1}""", false, true)]
    [InlineData(5, """{"tenant":1,"customer":"\ud800"}""", """{"tenant":1,"customer":"\ud801"}""", false, true)]
    public void WithoutAFieldTheWholePayloadsMustAgree(byte version, string first, string second, bool isDropped, bool warns)
    {
        using DefaultsShard q = Create(version);
        Assert.Equal(isDropped, q.Enqueue(Export with { Payload = first }) == q.Enqueue(Export with { Payload = second }));
        Assert.Equal(warns, q.Shard.Replica.Output.MissingUniqueFields.Count > 0);
    }

    [Fact]
    public void AKeyFromBeforeTheUpgradeStopsOnlyItsHoldersType()
    {
        using DefaultsShard q = Create(version: 4);
        JobId export = q.Enqueue(Export);
        q.Shard.ClusterVersion = 5;
        Assert.Equal(export, q.Enqueue(Export));
        Assert.NotEqual(export, q.Enqueue(Erasure));
    }

    [Fact]
    public void ARetryConflictsOnlyWithItsOwnType()
    {
        using DefaultsShard q = Create(version: 5);
        q.Enqueue(Erasure);
        JobId dead = q.Kill(q.Lease());
        JobId other = q.Enqueue(Erasure);
        q.Enqueue(Export);
        Assert.Equal(ResultCode.UniqueConflict, q.Retry(dead));
        q.Cancel(other);
        Assert.Equal(ResultCode.Ok, q.Retry(dead));
    }

    [Fact]
    public void AMessageByKeyReachesTheHolderThatAwaitsIt()
    {
        using DefaultsShard q = Create(version: 5);
        q.Enqueue(Export);
        JobId erasure = q.Enqueue(Erasure);
        q.Run(CommandType.Release, MessageAndTreeBodies.AwaitMessage(q.LeaseAll()[1], index: 0));
        q.Run(CommandType.SendMessage, MessageAndTreeBodies.Send(default, "1", queue: "q", uniqueKey: "[1,7]"));
        Assert.Equal(erasure, q.Lease().Job);
    }
}
