using System.Text;
using RaftQueue.Checkers;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;
using RaftQueue.Runtime;

namespace RaftQueue.Simulation;

/// <summary>The acks of the final phase, which must also be accepted with follow-up jobs in a full quota.</summary>
internal sealed partial class SeedEnd
{
    private const int MaxFollowUps = 10;

    private int _followUps;

    /// <summary>Builds one batch ack with a row per lease.</summary>
    private (Operation Call, byte[] Body) AckAll(SimulatedNode node, string queue, IReadOnlyList<Grant> grants)
    {
        List<Operation> rows =
        [
            .. grants.Select(
                (grant, row) =>
                    New(
                        node,
                        OperationKind.Ack,
                        queue,
                        grant.Job,
                        grant.Fence,
                        row: row + 1,
                        followUps: FollowUpsInFullQuota(node, grant)
                    )
            ),
        ];
        Operation call = New(node, OperationKind.Ack, queue, rows: rows);
        return (
            call,
            ClientCommands.Tokens(
                call,
                [
                    .. grants.Zip(rows, (grant, row) =>
                        new ModelItem(new LeaseToken(grant.Job, grant.Fence)) { FollowUps = row.FollowUps }
                    ),
                ]
            )
        );
    }

    /// <summary>A plain ack would not show whether a full quota keeps accepted work from finishing.</summary>
    private ModelFollowUp[] FollowUpsInFullQuota(SimulatedNode node, Grant grant)
    {
        if (
            _followUps == MaxFollowUps
            || node.Node!.CheckQuotas(bytes: 1, Encoding.UTF8.GetBytes(grant.Queue)) != ResultCode.ByteQuotaExceeded
        )
            return [];
        RunTally.Count(tally.Healed, "follow-up jobs in a full quota");
        return [new ModelFollowUp(grant.Queue, new PlainJob { Payload = $"\"drained{++_followUps}\"", DelayMs = 0 })];
    }
}
