namespace RaftQueue.Failover.Tests;

public sealed partial class PromiseTests
{
    [Fact]
    public void AVersionMustNotBeDroppedAsADuplicateOfTheRunningOne()
    {
        Save("a", id: "a");
        Emit("started", "a", fence: 1);
        Save("b", id: "a");
        End("a", fence: 1);
        Expect("The last version");
    }

    [Theory]
    [InlineData("a1+ b2+", null)]
    [InlineData("a1 a2+ b3+", null)] // A crash repeats a version.
    [InlineData("a2+ b3+ a1", null)] // A frozen worker continues with an old fence.
    [InlineData("a1 b2+ a3+", "The last version")]
    public void NoVersionIsLeasedAfterALaterOne(string runs, string? broken)
    {
        Save("a", id: "a");
        Save("b", id: "b");
        _nowMs += Queues.LeaseMs;
        foreach (string run in runs.Split(' '))
            Succeed(run[..1], fence: run[1] - '0', isAcked: run.EndsWith('+'));
        Expect(broken);
    }

    [Fact]
    public void AVersionMustWaitForTheRunningOne()
    {
        Save("a", id: "a");
        Emit("started", "a", fence: 1);
        Save("b", id: "b");
        Succeed("b", fence: 2);
        End("a", fence: 1);
        Expect("Two versions never run together");
    }

    private void Save(string version, string id)
    {
        _callers.Jobs.Enqueue(new ConfirmedJob(id, "versions", null, new Script(version), _nowMs, _nowMs, ++_nowMs, "document"));
        _stored[id] = new StoredJob(id, "ready", Result: null);
    }
}
