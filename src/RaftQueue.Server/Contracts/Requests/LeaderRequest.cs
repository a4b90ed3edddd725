using RaftQueue.Primitives;

namespace RaftQueue.Server.Contracts;

/// <summary>The body of a leadership transfer: the target node and the shard.</summary>
public sealed class LeaderRequest(RequestScratch scratch, int shards) : BodyRequest
{
    private static readonly Fields Names = new("shard", "to");

    /// <summary>The shard whose leadership is transferred, or null for all shards.</summary>
    public ShardId? Shard { get; private set; }

    public NodeId To { get; private set; }

    public override bool IsShownInAudit => true;

    public override void Read(scoped ref ValueReader reader)
    {
        if (!Names.TryOpen(ref reader, scratch.Errors, null, out ObjectMembers members))
            return;
        while (members.Next(ref reader, out string name))
        {
            long min = name == "to" ? 1 : 0;
            if (
                FieldReading.Integer(ref reader, scratch.Errors, name, min, name == "to" ? int.MaxValue : shards - 1)
                is not { } number
            )
                continue;
            if (name == "to")
                To = new NodeId((int)number);
            else
                Shard = new ShardId((ushort)number);
        }

        if (!scratch.Errors.Any && To.IsNone)
            scratch.Errors.Add("to", "This field is required. Specify the id of the node that should become the leader.");
    }
}
