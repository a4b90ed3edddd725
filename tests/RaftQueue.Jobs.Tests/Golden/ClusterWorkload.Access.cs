using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Primitives;
using static RaftQueue.Jobs.Tests.Bulk.BulkShard;

namespace RaftQueue.Jobs.Tests.Golden;

/// <summary>Directed steps for access tokens and the audit log.</summary>
internal sealed partial class ClusterWorkload
{
    /// <summary>Rotates a token, and leaves a secret, a list of valid secrets and an audit entry in the state.</summary>
    private void UseAccessTokens()
    {
        cluster.Run(0, CommandType.DeleteToken, AccessBodies.Delete("rotated"));
        CreateToken(expiresAtMs: cluster.Now);
        PlainCaller older = CreateToken();
        PlainCaller newer = CreateToken(cluster.Now + HourMs);
        CreateToken();
        MoveBackAs(older);
        byte[] before = Command.Encode(cluster.StoreOf(0).ValidTokens.Write);
        cluster.Run(0, CommandType.DeleteToken, AccessBodies.Delete("rotated", SecretChoice.Older));
        cluster.Run(0, CommandType.DeleteToken, AccessBodies.Delete("rotated", SecretChoice.Newer));
        foreach (byte[] list in new[] { before, Command.Encode(cluster.StoreOf(0).ValidTokens.Write), before })
            cluster.Run(1, CommandType.ValidTokens, list);
        foreach (PlainCaller caller in new[] { older, newer })
        {
            cluster.Run(0, CommandType.TokenUsed, AccessBodies.Used(caller.TokenId));
            foreach (string queue in new[] { QueueOf(0, "own"), QueueOf(1, "own") })
                cluster.Run(queue, CommandType.Enqueue, caller.AddTo(Bodies.Enqueue(queue, true, [new PlainJob()])));
        }

        cluster.Run(0, CommandType.Audit, AccessBodies.Audit(AccessBodies.Entry("rotated", Roles.Admin, "older")));
    }

    private PlainCaller CreateToken(long? expiresAtMs = null)
    {
        cluster.Run(0, CommandType.CreateToken, AccessBodies.Create(AccessBodies.Token("rotated", expiresAtMs)));
        return new PlainCaller(cluster.StoreOf(0).AccessTokens.Tokens[^1].Id, "own*", Owner: ulong.MaxValue >> 2);
    }

    /// <summary>Ends jobs with follow-ups in both shards, and moves back dead letters of allowed and forbidden queues.</summary>
    private void MoveBackAs(PlainCaller caller)
    {
        string letters = QueueOf(0, "own-letters");
        ModelFollowUp[] followUps = [new(QueueOf(0, "own"), new()), new(QueueOf(1, "own"), new())];
        foreach (string queue in new[] { QueueOf(0, "own-dying"), QueueOf(0, "foreign") })
        {
            cluster.PutQueue(queue, ("deadLetterQueue", letters));
            cluster.Enqueue(queue, Jobs(6, _ => new()));
            List<LeaseToken> tokens = cluster.Lease(queue, 6);
            cluster.Run(queue, CommandType.Ack, caller.AddTo(Bodies.Ack(tokens[..1], followUps: followUps)));
            cluster.Run(queue, CommandType.Nack, Bodies.Nack(tokens, dead: true));
        }

        cluster.Run(letters, CommandType.Bulk, caller.AddTo(Bodies.Bulk(BulkAction.MoveBack, new() { Queue = letters })));
        cluster.Settle();
    }

    /// <summary>Overflows the audit log with entries of two sources, whose counts are then often equal.</summary>
    private void FillAuditLog()
    {
        byte[][] bodies =
        [
            .. new[] { Roles.Operate, Roles.Admin }.Select(role => AccessBodies.Audit(AccessBodies.Entry("t", role))),
        ];
        Command Append(int i) => new(CommandType.Audit, Incarnation.None, 0, bodies[i % 2]);
        cluster.Apply(0, [.. Enumerable.Range(0, JobLimits.MaxAuditEntries + 200).Select(Append)]);
    }
}
