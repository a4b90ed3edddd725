using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;

namespace RaftQueue.Jobs.Tests;

/// <summary>A node that was frozen can deliver a progress report after a newer one.</summary>
public sealed class ProgressOrderTests : IDisposable
{
    private readonly Shard _shard = new();

    public void Dispose() => _shard.Dispose();

    [Theory]
    [InlineData(3, "older")]
    [InlineData(4, "newer")]
    public void AnOvertakenReportOnlyExtendsTheLease(byte version, string expected)
    {
        _shard.ClusterVersion = version;
        LeaseToken token = EnqueueAndLease();
        Report(token, "newer", sequence: 300);
        Assert.Contains("RemainingMs = 5000,", Report(token, "older", sequence: 299, leaseMs: 5_000), StringComparison.Ordinal);
        AssertProgress(token, expected);
    }

    [Fact]
    public void AReportWithoutASequenceAlwaysAppliesAndKeepsTheOrder()
    {
        LeaseToken token = EnqueueAndLease();
        Report(token, "second", sequence: 2);
        Report(token, "plain", sequence: null);
        Report(token, "first", sequence: 1);
        AssertProgress(token, "plain");
    }

    [Fact]
    public void TheOrderOutlastsAnExpiryButNotTheLease()
    {
        LeaseToken token = EnqueueAndLease();
        Report(token, "newer", sequence: 2);
        _shard.Advance(1_000);
        Assert.Contains("Status = Ok", Report(token, "older", sequence: 1), StringComparison.Ordinal);
        AssertProgress(token, "newer");

        _shard.Run(CommandType.Release, Bodies.Release([token]));
        Report(_shard.Lease("q")[0], "again", sequence: 1);
        AssertProgress(token, "again");
    }

    private LeaseToken EnqueueAndLease()
    {
        _shard.Enqueue("q", new PlainJob());
        return _shard.Lease("q")[0];
    }

    private string Report(LeaseToken token, string text, long? sequence, long leaseMs = 1_000)
    {
        var item = new ModelItem(token)
        {
            LeaseMs = leaseMs,
            Text = $"\"{text}\"",
            ProgressSequence = sequence,
        };
        return _shard.Run(CommandType.Extend, ItemBodies.Of(CommandType.Extend, [item]));
    }

    private void AssertProgress(LeaseToken token, string expected) =>
        Assert.Contains($"\"{expected}\"", _shard.Text(token.Job), StringComparison.Ordinal);
}
