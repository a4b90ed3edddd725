using System.Text;
using RaftQueue.Checkers;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;
using RaftQueue.JobService;
using RaftQueue.Runtime;

namespace RaftQueue.Simulation;

/// <summary>
/// A lease request that carries outcomes (<c>finish</c>), which is sent through the real <see cref="LeaseService"/>. The request
/// is not atomic, so the history records the lease and the outcomes as concurrent calls that return together.
/// </summary>
internal sealed record FinishingLease(
    History History,
    Operation Lease,
    List<string> Queues,
    int MaxJobs,
    List<CarriedOutcomes> Outcomes
)
{
    private Task<CommandOutcome>? _firstAttempt;
    private long _firstAttemptNs;

    /// <summary>Sends the request. The task completes with the response, which the client may never receive.</summary>
    public Task<LeaseOutcome> SendAsync(Node node, CancellationToken disconnected)
    {
        IdempotencyKey? key = Lease.IdempotencyKey is { } text
            ? IdempotencyKey.Of(Caller.Anonymous, "/v1/leases", text, Utf8(Lease.KeyBody))
            : null;
        List<LeaseVerbBatch> batches =
        [
            .. Outcomes.GroupBy(each => VerbOf(each.Call)).Select(same => CreateBatch(same, node.Shards.Count, key)),
        ];
        // The service may send several lease commands, and the repeats of a request share its worker name. The size limit tells
        // their commands apart in the log, because it is the only field that the idempotency key does not cover.
        int maxBytes = (int)ClientCommands.LeaseBytes - Lease.Id;
        Lease.Mark = Operation.LeaseMark(Lease.Worker, maxBytes);
        var request = new LeaseParameters
        {
            Queues = Queues.ConvertAll(Utf8),
            MaxJobs = MaxJobs,
            Prefetch = Lease.Prefetch,
            MaxBytes = maxBytes,
            LeaseMs = Lease.DelayMs,
            WaitMs = Lease.WaitMs,
            PullAheadMs = Lease.PullAheadMs,
            OrderedBatchTypes = Lease.OrderedBatchTypes,
            OrderedBatchSize = Lease.OrderedBatchSize,
            Worker = Utf8(Lease.Worker),
            Finish = batches,
            Key = key,
            FinishKey = key,
        };
        ulong before = node.Parts.Shared.LastRequestNumber;
        // An anonymous request may not wait once the cluster has an access token.
        Task<LeaseOutcome> response = new LeaseService(node).LeaseAsync(Caller.Administrator, request, disconnected);
        batches.ForEach(batch => batch.Dispose());
        (_firstAttempt, _firstAttemptNs) = (RecordRequestNumber(Lease, node, before)?.Task, History.NextNs());
        foreach ((Operation call, IReadOnlyList<ModelItem> items) in Outcomes)
        {
            if (RecordRequestNumber(call, node, before) is null)
                call.FoundNoCapacity = FinishingCapacity.IsExhausted(node, ClientCommands.Tokens(call, items).Length);
        }

        return response;
    }

    public void Record(LeaseOutcome response)
    {
        if (!Lease.SpansShards && _firstAttempt is { IsCompleted: true, Result: { Code: ResultCode.Empty } empty })
            RecordEmptyAttempt(empty);
        ClientResponses.Record(Lease, response.Leased);
        foreach (LeaseVerbResults results in response.Finished)
        {
            int position = 0;
            foreach (CarriedOutcomes carried in Outcomes.Where(each => VerbOf(each.Call) == results.Verb))
            {
                Operation call = carried.Call;
                ClientResponses.Record(call, OutcomeOf(call, results, position));
                Require.That(
                    call.Request is not null || call.End == OperationEnd.NotApplied,
                    $"{call} was not submitted when its lease request arrived, so it cannot be identified in the log"
                );
                position += carried.Items.Count;
            }
        }
    }

    /// <summary>Names what the request achieved, so that the totals show which cases the runs reach.</summary>
    public IEnumerable<string> Cases()
    {
        bool isGranted = Lease is { Grants.Count: > 0, Replayed: false };
        bool isEmpty = Lease is { End: OperationEnd.Applied, Code: ResultCode.Empty };
        bool areAccepted = Outcomes.TrueForAll(each => each.Call.Rows.Append(each.Call).All(row => row.TokenAccepted));
        bool sharesEntry = Outcomes.Exists(each => each.Call.Shard == Lease.Shard && each.Call.Index == Lease.Index);
        (bool IsReached, string Name)[] cases =
        [
            (true, "sent"),
            (Lease.End == OperationEnd.Info, "with an unknown result"),
            (Lease.Replayed, "replayed"),
            (Outcomes.Exists(each => each.Call.Replayed), "with replayed outcomes"),
            (Outcomes.Exists(each => each.Call.Shard != Lease.Shard), "with outcomes for another shard"),
            (isGranted, "granted"),
            (isGranted && Lease.IdempotencyKey is not null, "granted under a key"),
            (isGranted && Lease.Grants.Count > MaxJobs, "granted prefetched jobs"),
            (isGranted && sharesEntry, "granted in the entry of an outcome"),
            (isEmpty && areAccepted && Lease.WaitMs > 0, "empty after a wait"),
        ];
        return cases.Where(each => each.IsReached).Select(each => $"finishing leases {each.Name}");
    }

    /// <summary>
    /// Records a first attempt that found no job as a call of its own. The service follows it with a new request, and a resent
    /// copy of either must be checked against the response to that same request.
    /// </summary>
    private void RecordEmptyAttempt(in CommandOutcome outcome)
    {
        var attempt = new Operation
        {
            Id = History.NextId,
            Client = Lease.Client,
            Node = Lease.Node,
            Life = Lease.Life,
            Kind = OperationKind.Lease,
            Shard = Lease.Shard,
            InvokedNs = _firstAttemptNs,
            Queue = Lease.Queue,
            Queues = Lease.Queues,
            IdempotencyKey = Lease.IdempotencyKey,
            KeyBody = Lease.KeyBody,
            DelayMs = Lease.DelayMs,
            PullAheadMs = Lease.PullAheadMs,
            OrderedBatchTypes = Lease.OrderedBatchTypes,
            OrderedBatchSize = Lease.OrderedBatchSize,
            Worker = $"{Lease.Worker} (first attempt)",
            Request = Lease.Request,
        };
        Lease.Request = null;
        History.Add(attempt);
        ClientResponses.Record(attempt, outcome);
        History.Returned(attempt);
    }

    private static CommandOutcome OutcomeOf(Operation call, LeaseVerbResults results, int position)
    {
        int decided = Array.FindIndex(results.Decided, outcome => outcome.Shard == call.Shard);
        LeaseVerbResult token = results.Tokens[position];
        return decided >= 0 ? results.Decided[decided]
            : token.State == LeaseVerbState.NotApplied ? CommandOutcome.NotApplied(call.Shard, token.Reason)
            : CommandOutcome.Unknown(call.Shard);
    }

    /// <summary>Finds the call among the requests that the node has just admitted. Returns null if it was rejected.</summary>
    private static PendingRequest? RecordRequestNumber(Operation call, Node node, ulong before)
    {
        NodeShared shared = node.Parts.Shared;
        CommandType type = ClientResponses.TypeOf(call.Kind);
        for (ulong number = before + 1; number <= shared.LastRequestNumber; number++)
        {
            if (!shared.Replies.TryGet(call.Shard, number, out PendingRequest? request) || request.Type != type)
                continue;
            call.Request = (shared.Incarnation, number);
            return request;
        }

        return null;
    }

    private static LeaseVerbBatch CreateBatch(IGrouping<LeaseVerb, CarriedOutcomes> outcomes, int shards, IdempotencyKey? key)
    {
        var batch = new LeaseVerbBatch(outcomes.Key, shards, key?.Part(outcomes.Key));
        foreach (ModelItem item in outcomes.SelectMany(each => each.Items))
        {
            var update = new LeaseUpdate
            {
                Json = Utf8(item.Text),
                Error = Utf8(item.Text),
                Dead = item.Dead,
                Resume = ModelResume.Encode(item.Resume),
                Patch = ModelPatch.Encode(item.Patch),
                FollowUps = ModelFollowUp.Encode(item.FollowUps),
                HasPayload = item.PayloadKind is not null,
                Job = new()
                {
                    DelayMs = item.DelayMs,
                    RunAtMs = item.RunAtMs,
                    PayloadKind = item.PayloadKind.GetValueOrDefault(),
                    Payload = Utf8(item.Payload),
                    ContentType = Utf8(item.ContentType),
                    Priority = item.Priority,
                },
            };
            batch.Add(Utf8(item.Token.ToString()), update);
        }

        return batch;
    }

    private static LeaseVerb VerbOf(Operation call) =>
        call.Kind switch
        {
            OperationKind.Ack => LeaseVerb.Ack,
            OperationKind.Nack => LeaseVerb.Nack,
            _ => LeaseVerb.Reschedule,
        };

    private static byte[] Utf8(string? text) => Encoding.UTF8.GetBytes(text ?? "");
}
