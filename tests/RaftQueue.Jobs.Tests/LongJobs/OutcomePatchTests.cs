using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Commands;
using RaftQueue.Jobs.Tests.Support;

namespace RaftQueue.Jobs.Tests.LongJobs;

/// <summary>Patches of the leased state, and patches in a nack or a release.</summary>
public sealed class OutcomePatchTests : IDisposable
{
    private const string Rejected = "Rejected WrongState -3";

    private readonly Shard _shard = new();
    private LeaseToken _token;

    public void Dispose() => _shard.Dispose();

    [Theory]
    [InlineData(CommandType.Nack)]
    [InlineData(CommandType.Release)]
    public void ARepeatedOutcomeAppliesItsPatchOnce(CommandType type)
    {
        Begin();
        Send(CommandType.Extend, Append(2, after: null));
        Send(CommandType.Extend, Append(2, after: null));
        AssertResult("Ok", type, Append(3, after: 2), "[1,2,3]");
        AssertResult("Ok", type, Append(3, after: 2), "[1,2,3]");
        _shard.Lease("q");
        AssertResult("LeaseLost", type, Append(3, after: null), "[1,2,3]");
    }

    [Theory]
    [InlineData(CommandType.Nack)]
    [InlineData(CommandType.Release)]
    public void AnOutcomeWhosePatchDoesNotApplyKeepsItsLease(CommandType type)
    {
        Begin();
        AssertResult(Rejected, type, Append(3, after: 2), "[1]");
        AssertResult(Rejected, type, Append(3, after: 0), "[1]");
        AssertResult(Rejected, type, new("""[{"op":"remove","path":"/a"}]""", null, 1), "[1]");
        Assert.Empty(_shard.Lease("q"));
        AssertResult("Ok", type, Append(2, after: null), "[1,2]");
    }

    [Theory]
    [InlineData(null)]
    [InlineData(0L)]
    public void AnyWriteReplacesTheLeasedState(long? sequence)
    {
        Begin();
        Run(CommandType.Extend, new(_token) { LeaseMs = 1_000, Resume = new("[7]", sequence) });
        AssertResult(Rejected, CommandType.Release, Append(2, after: null), "[7]");
    }

    [Fact]
    public void ALatePatchOfTheLeasedStateAppliesUnlessThatWasCleared()
    {
        Begin();
        _shard.Advance(60_000);
        AssertResult("Ok", CommandType.Release, Append(2, after: null), "[1,2]");
        _token = _shard.Lease("q", pullAheadMs: 3_600_000)[0];
        _shard.Advance(60_000);
        _shard.Run(CommandType.Change, Bodies.Change(_token.Job, ChangedFields.ResumeState, new PlainJob()));
        Assert.Contains(Rejected, Send(CommandType.Release, new("[]", null, 1)), StringComparison.Ordinal);
    }

    /// <summary>The previous release skips the field, and does not record whether the state is the leased one.</summary>
    [Fact]
    public void Version4IgnoresThesePatches()
    {
        _shard.ClusterVersion = 4;
        Begin();
        Run(CommandType.Extend, new(_token) { LeaseMs = 1_000, Resume = new("[1]", 1) });
        AssertResult("Ok", CommandType.Release, Append(2, after: 1), "[1]");
        _token = _shard.Lease("q")[0];
        _shard.ClusterVersion = 5;
        AssertResult(Rejected, CommandType.Release, Append(2, after: null), "[1]");
    }

    private static ModelPatch Append(int value, long? after) =>
        new($$"""[{"op":"add","path":"/-","value":{{value}}}]""", after, value);

    private void Begin()
    {
        _shard.Enqueue("q", new PlainJob());
        Run(CommandType.Release, new(_shard.Lease("q")[0]) { Resume = new("[1]") });
        _token = _shard.Lease("q")[0];
    }

    private string Run(CommandType type, ModelItem item) => _shard.Run(type, ItemBodies.Of(type, [item]));

    private string Send(CommandType type, ModelPatch patch) =>
        Run(
            type,
            new(_token)
            {
                LeaseMs = 1_000,
                DelayMs = 0,
                Patch = patch,
            }
        );

    private void AssertResult(string row, CommandType type, ModelPatch patch, string state)
    {
        Assert.EndsWith(row, Send(type, patch).TrimEnd(), StringComparison.Ordinal);
        Assert.Contains(state, _shard.Text(_token.Job), StringComparison.Ordinal);
    }
}
