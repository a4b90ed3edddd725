using RaftQueue.Checkers;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Simulation;

/// <summary>
/// Generates the calls that use leases: ack, nack, extend, release and reschedule. A call carries one or more lease tokens, each
/// with its own arguments, and may have one idempotency key.
/// </summary>
internal sealed partial class ClientRequests
{
    /// <summary>Added to a real fencing token to produce one that the server never granted.</summary>
    private const ulong UnknownFenceOffset = 1UL << 50;

    private ClientCall UseLease(Grant grant)
    {
        bool isAhead = grant.RunAtMs > cluster.Clock.WallUnixMs;
        OperationKind kind = _step.Kind switch
        {
            _ when isAhead && !OneIn(3) => OperationKind.Release,
            StepKind.Ack => OperationKind.Ack,
            StepKind.Nack => OperationKind.Nack,
            StepKind.Extend => OperationKind.Extend,
            StepKind.Release or StepKind.Wait => OperationKind.Release,
            _ => OperationKind.Reschedule,
        };
        return OnLeases(kind, OneIn(3) ? WithOthers(grant) : [grant], OneIn(4) ? OwnKey : null);
    }

    /// <summary>
    /// Returns the given lease together with up to four leases on other jobs of the same shard, for use in one batch call.
    /// </summary>
    private List<Grant> WithOthers(Grant first)
    {
        List<Grant> grants = [first];
        for (int more = 1 + (int)_random.NextBelow(4); more > 0 && TakeGrant() is { } other; more--)
        {
            if (other.Job.Shard == first.Job.Shard && !grants.Exists(grant => grant.Job == other.Job))
                grants.Add(other);
        }

        return grants;
    }

    private ClientCall OnLeases(OperationKind kind, List<Grant> grants, string? key)
    {
        List<ModelItem> items = grants.ConvertAll(grant =>
            Item(kind, grant, position: grants.IndexOf(grant), mayBeUnknown: grants.Count > 1)
        );
        Operation call = NewOnLeases(kind, grants, items, key);
        return Submit(call, ClientCommands.Tokens(call, items));
    }

    private Operation NewOnLeases(OperationKind kind, List<Grant> grants, List<ModelItem> items, string? key)
    {
        if (grants.Count == 1)
            return New(kind, grants[0].Queue, grants[0].Job, items[0].Token.Fence, key, item: items[0]);

        var rows = new List<Operation>();
        Operation all = New(kind, grants[0].Queue, key: key, rows: rows);
        for (int i = 0; i < grants.Count; i++)
        {
            rows.Add(
                new Operation
                {
                    Id = all.Id + 1 + i,
                    Client = client,
                    Node = all.Node,
                    Kind = kind,
                    Shard = all.Shard,
                    InvokedNs = history.NextNs(),
                    Queue = grants[i].Queue,
                    Job = grants[i].Job,
                    Fence = items[i].Token.Fence,
                    DelayMs = kind == OperationKind.Extend ? items[i].LeaseMs : items[i].DelayMs,
                    RunAtMs = items[i].RunAtMs,
                    Dead = items[i].Dead,
                    NewPayload = items[i].Payload,
                    FollowUps = items[i].FollowUps,
                    DependsOn = items[i].DependsOn,
                    RunsAfterFailure = items[i].RunsAfterFailure,
                    Resume = RequestedResume.Of(items[i]),
                    Result = kind == OperationKind.Ack ? items[i].Text : null,
                }
            );
        }

        return all;
    }

    private ModelItem Item(OperationKind kind, Grant grant, int position, bool mayBeUnknown)
    {
        ulong fence = mayBeUnknown && OneIn(12) ? grant.Fence + UnknownFenceOffset : grant.Fence;
        var item = new ModelItem(new LeaseToken(grant.Job, fence));
        string? text = OneIn(2) ? $"\"r{_step.Number}.{position} ✓\"" : null;
        long? delayMs = OneIn(2) ? _random.NextBelow(3_000) : null;
        if (kind is OperationKind.Ack or OperationKind.Nack or OperationKind.Reschedule && OneIn(4))
            item = item with { FollowUps = FollowUps(position) };
        item = kind switch
        {
            OperationKind.Ack => item with { Text = text },
            OperationKind.Nack => item with { Text = text, DelayMs = delayMs, Dead = OneIn(10) },
            OperationKind.Extend => item with { Text = text, LeaseMs = 1 + _random.NextBelow(3_000) },
            OperationKind.Release => item with { DelayMs = delayMs },
            _ => WithRescheduleChanges(
                OneIn(2) ? item with { DelayMs = delayMs ?? 0 } : item with { RunAtMs = SomeTime() },
                position
            ),
        };
        if (kind == OperationKind.Extend && text is not null && _step.Number % 5 > 0)
            item = item with { ProgressSequence = _step.Number % 5 };
        return UsesLongJobs ? WithLongJob(kind, item, grant, position) : item;
    }

    private List<ModelFollowUp> FollowUps(int position)
    {
        var followUps = new List<ModelFollowUp>();
        for (int i = (int)_random.NextBelow(3); i >= 0; i--)
            followUps.Add(new ModelFollowUp(AnyQueue(), Job((10 * position) + i)));
        return followUps;
    }

    private ModelItem WithRescheduleChanges(ModelItem item, int position)
    {
        bool changes = OneIn(2);
        bool bytes = changes && OneIn(3);
        return item with
        {
            PayloadKind =
                !changes ? null
                : bytes ? PayloadKind.Bytes
                : PayloadKind.Json,
            Payload =
                !changes ? null
                : bytes ? $"p{_step.Number}.{position}"
                : $"\"p{_step.Number}.{position}\"",
            ContentType = bytes && OneIn(2) ? "text/again" : null,
            Priority = OneIn(2) ? (int)_random.NextBelow(JobLimits.MaxPriority + 1) : null,
        };
    }
}
