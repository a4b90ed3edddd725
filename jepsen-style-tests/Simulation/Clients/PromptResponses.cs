using RaftQueue.Checkers;
using RaftQueue.Runtime;

namespace RaftQueue.Simulation;

/// <summary>
/// Checks that responses are prompt (liveness, property P11), after all faults have healed and all jobs have finished. On every
/// node, a waiting request must complete soon after the event it waits for, not only when it times out. So must a call whose
/// connection to the leader breaks in flight.
/// </summary>
internal sealed class PromptResponses(SimulatedCluster cluster, SeedEnd end, History history, RecoveryTimes times, RunTally tally)
{
    /// <summary>
    /// How long a request may wait on the server. It is long enough that a prompt response cannot be confused with a timeout.
    /// </summary>
    private const long WaitMs = 5_000;

    /// <summary>
    /// The time limit for a prompt response. It is generous: the slowest observed response took 6 ms, and a failed leadership
    /// transfer adds 300 ms.
    /// </summary>
    private const long SoonMs = 1_000;

    /// <summary>The time allowed for a call to reach the leader and start waiting.</summary>
    private const long ArrivedMs = 30;

    private long Now => cluster.Clock.MonotonicMicroseconds;

    /// <summary>Runs the check on every node, cycling through the given number of queues (q0, q1, ...).</summary>
    public void Verify(int queues)
    {
        for (int i = 0; i < cluster.Nodes.Count; i++)
        {
            string queue = $"q{i % queues}";
            string outcome = VerifyNode(cluster.Nodes[i], cluster.Nodes[(i + 1) % cluster.Nodes.Count], queue);
            RunTally.Count(tally.Healed, $"waits {outcome}");
            end.DrainQueue(queue);
        }
    }

    /// <summary>
    /// Sends a waiting lease request and a waiting job read to one node while the job is enqueued and acked through another, and
    /// checks that both complete promptly.
    /// </summary>
    /// <returns>The outcome, or the reason why the check was skipped.</returns>
    private string VerifyNode(SimulatedNode node, SimulatedNode other, string queue)
    {
        (Operation lease, byte[] body) = end.Lease(node, [queue], maxJobs: 1, waitMs: WaitMs);
        Task<CommandOutcome> leasing = SeedEnd.Send(history, lease, node.Node!, body);
        cluster.RunFor(ArrivedMs);
        bool waits = !leasing.IsCompleted;
        (Operation enqueue, body) = end.Enqueue(other, queue, isSteady: true);
        Task<CommandOutcome> enqueuing = SeedEnd.Send(history, enqueue, other.Node!, body);
        AwaitPromptly(enqueuing, "a new job");
        Record(enqueue, enqueuing);
        // Require a prompt lease only if the lease request is waiting and the job was accepted. Either call may have been
        // rejected because of the node's request limits or the shard's size limit.
        if (waits && enqueue.IsOk)
            AwaitPromptly(leasing, "a waiting lease request");
        else
            cluster.RunUntil(() => leasing.IsCompleted, "a lease request completes", 2 * WaitMs);
        Record(lease, leasing);
        if (lease.Grants.Count == 0)
            return $"skipped: {lease.Rejection ?? enqueue.Rejection ?? "nothing was leased"}";

        Task<ReadOutcome> reading = node.Node!.ReadJobAsync(
                lease.Grants[0].Job,
                withPayload: false,
                WaitMs,
                ReadConsistency.Linearizable
            )
            .AsTask();
        cluster.RunFor(ArrivedMs);
        (Operation ack, body) = end.Ack(other, queue, lease.Grants[0]);
        Task<CommandOutcome> acking = SeedEnd.Send(history, ack, other.Node!, body);
        bool breaks = BreakInFlight(ack, other);
        AwaitPromptly(acking, breaks ? "a call whose connection breaks" : "an ack");
        Record(ack, acking);
        if (ack.TokenAccepted)
            AwaitPromptly(reading, "a waiting read");
        return "completed promptly";
    }

    /// <summary>
    /// Breaks the connection between the node and the leader while the node is forwarding the call. Returns false if the call was
    /// made on the leader itself.
    /// </summary>
    private bool BreakInFlight(Operation call, SimulatedNode node)
    {
        if (
            call.Request is not { } sent
            || !node.Node!.Parts.Shared.Replies.TryGet(call.Shard, sent.Number, out PendingRequest? request)
        )
            return false;
        cluster.RunUntil(() => request!.Copies > 0, "a call is sent", SoonMs);
        if (request!.SentTo == node.Id)
            return false;
        history.Fault($"connection {node.Id}-{request.SentTo} breaks");
        cluster.Network.Disconnect(node.Id, request.SentTo);
        return true;
    }

    private void AwaitPromptly(Task response, string what)
    {
        long since = Now;
        cluster.RunUntil(() => response.IsCompleted, $"{what} gets a response when nothing blocks it", SoonMs);
        times.Met(what, (Now - since) / 1000);
    }

    private void Record(Operation call, Task<CommandOutcome> response)
    {
        ClientResponses.Record(call, response.GetAwaiter().GetResult());
        history.Returned(call);
    }
}
