using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Commands;
using RaftQueue.Jobs.Tests.Bulk;
using RaftQueue.Jobs.Tests.Paths;
using RaftQueue.Jobs.Tests.Support;

namespace RaftQueue.Jobs.Tests.LongJobs;

/// <summary>A patch applies only to the state of the write that it names.</summary>
public sealed class ResumePatchTests : IDisposable
{
    private readonly Shard _shard = new();
    private LeaseToken _token;

    public void Dispose() => _shard.Dispose();

    [Fact]
    public void RepeatedOlderAndPrematurePatchesOnlyExtendTheLease()
    {
        Begin();
        AssertPatch(step: 2, stored: 2);
        AssertPatch(step: 2, stored: 2);
        AssertPatch(step: 4, stored: 2);
        AssertPatch(step: 3, stored: 3);
        AssertPatch(step: 2, stored: 3);
        Write(step: 5, sequence: 5);
        AssertPatch(step: 4, stored: 5);
        AssertPatch(step: 6, stored: 6);
    }

    [Fact]
    public void APatchDoesNotApplyToAWriteWithoutASequence()
    {
        Begin();
        Write(step: 1, sequence: null);
        AssertPatch(step: 2, stored: 1);
    }

    [Fact]
    public void APatchDoesNotApplyToTheStateOfAnEarlierLease()
    {
        Begin();
        Write(step: 1, sequence: 1);
        _shard.Run(CommandType.Release, Bodies.Release([_token]));
        _token = _shard.Lease("q")[0];
        Assert.Contains("ResumeSequence = 0", Send(new ModelPatch("[]", 0, 2)), StringComparison.Ordinal);
        Assert.Contains("ResumeSequence = 0", Send(new ModelPatch("[]", 1, 2)), StringComparison.Ordinal);
    }

    [Fact]
    public void ALatePatchAppliesUnlessTheStateWasCleared()
    {
        Begin();
        _shard.Advance(5_000);
        AssertPatch(step: 2, stored: 2);
        _shard.Advance(5_000);
        _shard.Run(CommandType.Change, Bodies.Change(_token.Job, ChangedFields.ResumeState, new PlainJob()));
        Assert.Contains("ResumeSequence = 2", Send(new ModelPatch("[]", 2, 3)), StringComparison.Ordinal);
        Assert.DoesNotContain("steps", _shard.Text(_token.Job), StringComparison.Ordinal);
    }

    /// <summary>Version 3 does not record whether a write without a sequence has followed.</summary>
    [Fact]
    public void PatchesBeginWithTheFirstWholeWriteAfterTheUpgrade()
    {
        _shard.ClusterVersion = 3;
        Begin();
        Assert.EndsWith(
            "ResumeSequence =  }",
            Send(StepStates.PatchOf(_token.Fence, 2, false)).TrimEnd(),
            StringComparison.Ordinal
        );
        _shard.ClusterVersion = 4;
        AssertPatch(step: 2, stored: 1);
        Write(step: 2, sequence: 2);
        AssertPatch(step: 3, stored: 3);
    }

    [Theory]
    [InlineData(0, 2)]
    [InlineData(1, 1)]
    public void APatchCanFillTheStateToItsLastByte(int excess, int stored)
    {
        Begin();
        int length = JobLimits.MaxResumeStateBytes - StepStates.After(_token.Fence, 1).Length - ",\"x\":".Length + excess;
        var patch = new ModelPatch($$"""[{"op":"add","path":"/x","value":{{new string('1', length)}}}]""", 1, 2);
        Assert.Contains($"ResumeSequence = {stored} ", Send(patch), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("[")]
    [InlineData("""[{"op":"remove","path":"/steps"},{"op":"remove","path":"/missing"}]""")]
    public void APatchThatFailsChangesNothing(string operations)
    {
        Begin();
        Assert.Contains("ResumeSequence = 1 ", Send(new ModelPatch(operations, 1, 2)), StringComparison.Ordinal);
        AssertPatch(step: 2, stored: 2);
    }

    [Fact]
    public void ARestoredJobResumesFromItsPatchedState()
    {
        using var cluster = new TwoShards();
        string queue = BulkShard.QueueOf(0, "jobs");
        JobId job = cluster.Enqueue(queue, new PlainJob());
        var extend = new ModelItem(cluster.Lease(queue, 60_000)[0]) { LeaseMs = 60_000 };
        ulong fence = extend.Token.Fence;
        ModelItem[] writes =
        [
            extend with
            {
                Resume = new(StepStates.After(fence, 1), 1),
            },
            extend with
            {
                Patch = StepStates.PatchOf(fence, 2, false),
            },
        ];
        cluster.Run(queue, CommandType.Extend, ItemBodies.Of(CommandType.Extend, writes));
        cluster.Restore();
        cluster.Advance(60_000);
        Assert.Single(cluster.Lease(queue, 60_000, pullAheadMs: 3_600_000));
        ModelItem late = extend with { Patch = StepStates.PatchOf(fence, 3, false) };
        Assert.Contains(
            "LeaseLost",
            cluster.Run(queue, CommandType.Extend, ItemBodies.Of(CommandType.Extend, [late])),
            StringComparison.Ordinal
        );
        Assert.Equal(StepStates.After(fence, 2), cluster.Read(job).ResumeState);
    }

    /// <summary>Each member takes far longer to parse than its few bytes suggest, even if the patch has no target.</summary>
    [Fact]
    public void OnePatchOfAStateWithManyMembersSpendsTheWorkBudget()
    {
        Begin();
        string members = string.Join(',', Enumerable.Range(0, 100_000).Select(i => $"\"{i}\":0"));
        var item = new ModelItem(_token) { LeaseMs = 1_000 };
        _shard.Run(CommandType.Extend, ItemBodies.Of(CommandType.Extend, [item with { Resume = new($"{{{members}}}", 2) }]));
        item = item with { Patch = new("""[{"op":"remove","path":"/none"}]""", 2, 3) };
        string result = _shard.Run(CommandType.Extend, ItemBodies.Of(CommandType.Extend, [item, item]));
        Assert.Equal(1, result.AsSpan().Count("Status = Ok"));
    }

    private void Begin()
    {
        _shard.Enqueue("q", new PlainJob());
        _token = _shard.Lease("q")[0];
        Write(step: 1, sequence: 1);
    }

    private void Write(long step, long? sequence)
    {
        var item = new ModelItem(_token) { LeaseMs = 1_000, Resume = new(StepStates.After(_token.Fence, step), sequence) };
        _shard.Run(CommandType.Extend, ItemBodies.Of(CommandType.Extend, [item]));
    }

    private string Send(ModelPatch patch) =>
        _shard.Run(CommandType.Extend, ItemBodies.Of(CommandType.Extend, [new(_token) { LeaseMs = 5_000, Patch = patch }]));

    private void AssertPatch(long step, long stored)
    {
        string result = Send(StepStates.PatchOf(_token.Fence, step, progressed: false));
        Assert.Matches($"Status = Ok, .* RemainingMs = 5000, .* ResumeSequence = {stored} ", result);
        Assert.Contains(StepStates.After(_token.Fence, stored), _shard.Text(_token.Job), StringComparison.Ordinal);
    }
}
