using RaftQueue.Checkers;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.Simulation;

/// <summary>Generates the load of busy workers: lease requests that carry outcomes, and jobs to prefetch.</summary>
internal sealed partial class ClientRequests
{
    /// <summary>
    /// Takes leases on up to four jobs. Most are recent, because a request waits only if all of its outcomes are accepted.
    /// </summary>
    private List<Grant> TakeFinishedGrants()
    {
        var grants = new List<Grant>();
        for (int count = OneIn(3) ? 2 + (int)_random.NextBelow(3) : 1; count > 0; count--)
        {
            if ((OneIn(4) ? TakeGrant() : shared.TakeLatestGrant()) is { } grant && !grants.Exists(each => each.Job == grant.Job))
                grants.Add(grant);
        }

        return grants;
    }

    private ClientCall FinishAndLease(Operation lease, List<string> queues, int maxJobs, List<Grant> finished)
    {
        AddToHistory(lease);
        var outcomes = new List<CarriedOutcomes>();
        foreach (var same in finished.GroupBy(grant => (Kind: AnyOutcome(), grant.Job.Shard)))
        {
            OperationKind kind = same.Key.Kind;
            List<ModelItem> items =
            [
                .. same.Select(grant => Item(kind, grant, finished.IndexOf(grant), mayBeUnknown: same.Count() > 1)),
            ];
            Operation call = NewOnLeases(kind, [.. same], items, lease.IdempotencyKey is { } key ? $"{key}/{kind}" : null);
            AddToHistory(call);
            outcomes.Add(new CarriedOutcomes(call, items));
        }

        return Send(new FinishingLease(history, lease, queues, maxJobs, outcomes));
    }

    private ClientCall Repeat(FinishingLease first)
    {
        Operation Again(Operation call)
        {
            Operation repeat = NewRepeat(call);
            AddToHistory(repeat);
            return repeat;
        }

        Operation lease = Again(first.Lease);
        return Send(
            first with
            {
                Lease = lease,
                Outcomes = first.Outcomes.ConvertAll(each => each with { Call = Again(each.Call) }),
            }
        );
    }

    private ClientCall Send(FinishingLease request)
    {
        request.Lease.Life = _node.Lives;
        shared.FinishingLeases.Add(request);
        if (request.Lease.IdempotencyKey is not null)
            shared.Remember(new Prepared(request.Lease, CommandType.Lease, []) { Finishing = request });
        Node node = _node.Node!;
        var disconnect = new CancellationTokenSource();
        return new ClientCall(request.Lease, node, disconnect)
        {
            Finishing = (request, request.SendAsync(node, disconnect.Token)),
        };
    }

    private OperationKind AnyOutcome() =>
        _random.NextBelow(6) switch
        {
            0 => OperationKind.Nack,
            1 => OperationKind.Reschedule,
            _ => OperationKind.Ack,
        };

    /// <summary>Enqueues jobs of one priority in many groups, because grouped jobs are prefetched only from a backlog.</summary>
    private ClientCall EnqueueBacklog()
    {
        PlainJob Small(int position) =>
            new()
            {
                Payload = $"\"p{_step.Number}.{position}\"",
                Priority = JobLimits.MaxPriority,
                Retry = Retry(maxAttempts: null),
                TimeoutMs = OneIn(3) ? 10_000 : null,
                Group = OneIn(2) ? $"b{_step.Number}.{_random.NextBelow(30)}" : null,
            };

        return Enqueue([.. Enumerable.Range(0, 36).Select(Small)], $"q{_random.NextBelow(workload.Queues)}", key: null);
    }

    /// <summary>Generates a job's timeout, often near the 10 s from which the job may be prefetched.</summary>
    private long? SomeTimeoutMs() =>
        workload.Limits && OneIn(6) ? 300 + _random.NextBelow(5_000)
        : OneIn(4) ? 9_999 + _random.NextBelow(OneIn(2) ? 3 : 20_000)
        : null;
}
