using RaftQueue.Jobs.Structures;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// Orders the changes to a schedule or a limit, whose name is shared by all shards. A request stores a claim in every shard and
/// then sends one command, which takes effect only if its claim is still the latest. If the change concerns other shards, it
/// reaches them through the outbox, and no new claim is accepted until then. See docs/decisions/0027-names-are-claimed.md.
/// </summary>
/// <param name="tree">
/// One entry per bucket that was ever claimed: the bucket, the number of its last message, and its ballot.
/// </param>
internal sealed class NameClaims(ShardState state, OrderedTree tree)
{
    public NameStatus StatusOf(int bucket)
    {
        TreeEntry entry = Find(bucket);
        return new NameStatus(entry.Value, entry.Minor, state.Timers.HasMessageThrough((ulong)entry.Minor));
    }

    public bool IsSuperseded(NameClaim claim) => !claim.IsNone && Find(claim.Bucket).Value != claim.Ballot;

    public ResultCode Claim(NameClaim claim)
    {
        if (claim.Ballot is 0 or > TreeEntry.MaxValue)
            return ResultCode.InvalidCommand;
        NameStatus status = StatusOf(claim.Bucket);
        if (status.IsSending || claim.Ballot <= status.Ballot)
            return ResultCode.WrongState;
        Replace(Find(claim.Bucket) with { Value = claim.Ballot });
        return ResultCode.Ok;
    }

    /// <summary>Passes a change that was made under a claim on to another shard.</summary>
    public void Send(NameClaim claim, ShardId to, CommandType type, ReadOnlySpan<byte> content)
    {
        state.Send(to, type, content);
        Replace(Find(claim.Bucket) with { Minor = (long)state.Root.LastSequence });
    }

    private TreeEntry Find(int bucket)
    {
        var unclaimed = new TreeEntry(bucket, 0, 0);
        return tree.TryNext(unclaimed, out TreeEntry entry) && entry.Major == bucket ? entry : unclaimed;
    }

    private void Replace(in TreeEntry entry)
    {
        tree.Remove(Find((int)entry.Major));
        tree.Insert(entry);
    }
}
