using System.Text;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Simulation;

namespace RaftQueue.Runtime.Tests;

/// <summary>
/// A workload of orders that uses every kind of message between shards. Each payment job takes a permit of a cluster-wide limit
/// and has a receipt job as its follow-up. A shipment job depends on the payment, a notice job fails and goes to a dead letter
/// queue, and a draft job is moved to another queue.
/// </summary>
internal sealed class CrossShardFlows(SimulatedCluster cluster)
{
    public const int Shards = 8;

    private const int Orders = 120;
    private const int Permits = 4;
    private const string LimitName = "stripe";

    private static readonly string s_payments = QueueIn("payments", 1);
    private static readonly string s_shipments = QueueIn("shipments", 6);
    private static readonly string s_receipts = QueueIn("receipts", 3);
    private static readonly string s_notices = QueueIn("notices", 7);
    private static readonly string s_deadLetters = QueueIn("dead", 2);
    private static readonly string s_drafts = QueueIn("drafts", 4);
    private static readonly string s_archive = QueueIn("archive", 5);

    private readonly Dictionary<string, Task> _workers = [];

    private delegate void BodyWriter(in MessagePackWriter writer);

    /// <summary>
    /// Adjusts the node options so that finished jobs are kept long enough to be counted, and so that moving the draft jobs to
    /// another queue spans many log entries.
    /// </summary>
    public static NodeOptions Configure(NodeOptions options) =>
        options with
        {
            Settings = options.Settings with { DefaultKeepMs = 30 * 86_400_000L, OperationJobsPerEntry = 1 },
        };

    /// <summary>Node 1 serves all requests; tests do not stop it while workers run.</summary>
    private Node Node => cluster[1].Node!;

    /// <summary>
    /// Enqueues the jobs of all orders and starts the bulk operation that moves the draft jobs to another queue.
    /// </summary>
    public void Enqueue()
    {
        var limit = new Limit(Permits, null, IsClusterWide: true);
        foreach (ShardId shard in Node.Shards)
            Submit(shard, CommandType.PutLimit, (in writer) => PutLimitCommand.Write(writer, default, Utf8(LimitName), limit));
        byte[] settings = Encode(
            (in writer) => new SettingsPatch { Limits = [("deadLetterQueue", s_deadLetters)] }.Write(writer)
        );
        Submit(ShardOf(s_notices), CommandType.PutQueue, (in writer) =>
            PutQueueCommand.Write(writer, default, Utf8(s_notices), false, settings)
        );

        var job = new PlainJob { Payload = "1" };
        List<JobId> payments = Enqueue(s_payments, [.. Enumerable.Repeat(job with { Limits = [LimitName] }, Orders)]);
        Enqueue(
            s_shipments,
            payments.ConvertAll(id =>
                job with
                {
                    DependsOn =
                    [
                        new Dependency
                        {
                            Sequence = id.Sequence,
                            Slot = id.Slot,
                            Shard = ShardOf(s_payments).Value,
                        },
                    ],
                }
            )
        );
        Enqueue(s_notices, [.. Enumerable.Repeat(job, Orders)]);
        Enqueue(s_drafts, [.. Enumerable.Repeat(job, Orders)]);
        var drafts = new ModelFilter { Queue = s_drafts };
        Submit(ShardOf(s_drafts), CommandType.Bulk, (in writer) =>
            BulkCommand.Write(writer, default, BulkAction.Move, drafts.Encoded(), Utf8(s_archive))
        );
    }

    /// <summary>
    /// Starts workers for the payment, shipment and notice queues. They process jobs whenever the simulated cluster runs.
    /// </summary>
    public void StartWorkers() =>
        cluster.AfterStep = () =>
        {
            foreach (string queue in new[] { s_payments, s_shipments, s_notices })
            {
                if (_workers.TryGetValue(queue, out Task? worker) && !worker.IsCompleted)
                    continue;
                Assert.Null(worker?.Exception);
                _workers[queue] = WorkOnceAsync(queue);
            }
        };

    public bool HasShipped(int orders) => Count(s_shipments, JobState.Succeeded) >= orders;

    /// <summary>
    /// Runs the workers until the test's order-processing workflows have all finished, and asserts that each step ran once per
    /// order.
    /// </summary>
    public void AssertAllOrdersAreDone()
    {
        StartWorkers();
        for (int second = 0; second < 120 && Outcome() != (Orders, Orders, Orders, Orders, Orders); second++)
            cluster.RunFor(1_000);
        cluster.RunFor(5_000); // A duplicate would arrive now.
        Assert.Equal((Orders, Orders, Orders, Orders, Orders), Outcome());
    }

    /// <summary>
    /// Asserts that each step of the test's order workflow, such as payment and shipment, happens exactly once per order, and
    /// that no permit of the cluster-wide concurrency limit was lost or duplicated.
    /// </summary>
    public void AssertEveryStepHappensOnce()
    {
        AssertAllOrdersAreDone();
        cluster.AfterStep = null;
        cluster.RunFor(5_000);
        Enqueue(s_payments, [.. Enumerable.Repeat(new PlainJob { Payload = "1", Limits = [LimitName] }, 2 * Permits)]);
        for (int i = 0; i < 2 * Permits; i++)
            cluster.Await(cluster.LeaseAsync(cluster[1], s_payments, 1, waitMs: 1_000), "a lease");
        Assert.Equal(Permits, Count(s_payments, JobState.Leased));
    }

    private (long Paid, long Shipped, long Receipts, long DeadLetters, long Moved) Outcome() =>
        (
            Count(s_payments, JobState.Succeeded),
            Count(s_shipments, JobState.Succeeded),
            Count(s_receipts, JobState.Ready),
            Count(s_deadLetters, JobState.Ready),
            Count(s_archive, JobState.Ready)
        );

    private async Task WorkOnceAsync(string queue)
    {
        CommandOutcome leased = await cluster
            .LeaseAsync(cluster[1], queue, 1, waitMs: 1_000, leaseMs: 10_000)
            .ConfigureAwait(false);
        if (leased.Kind != OutcomeKind.Applied || TestCommands.Grants(leased) is not [var grant])
            return;
        var lease = new LeaseReference(grant.Job.Slot, grant.Job.Sequence, grant.Fence);
        byte[] then = ModelFollowUp.Encode(
            queue == s_payments ? [new ModelFollowUp(s_receipts, new PlainJob { Payload = "1" })] : []
        );
        byte[] body = Encode(
            (in writer) =>
            {
                LeaseVerbCommand.WriteStart(writer, default, 1);
                if (queue == s_notices)
                    new NackItem { Lease = lease, Dead = true }.Write(writer);
                else
                    new AckItem { Lease = lease, FollowUps = then }.Write(writer);
            }
        );
        await Node.SubmitAsync(leased.Shard, queue == s_notices ? CommandType.Nack : CommandType.Ack, body).ConfigureAwait(false);
    }

    private long Count(string queue, JobState state)
    {
        using var buffer = new PooledBuffer();
        if (!Node.Parts.Applies[ShardOf(queue).Value].Store.TryWriteQueue(Utf8(queue), new MessagePackWriter(buffer)))
            return 0;
        var reader = new MessagePackReader(buffer.WrittenSpan);
        Assert.True(QueueView.TryRead(ref reader, out QueueView view));
        return view.CountOf(state);
    }

    private List<JobId> Enqueue(string queue, List<PlainJob> jobs)
    {
        CommandOutcome outcome = Submit(ShardOf(queue), CommandType.Enqueue, (in writer) =>
        {
            EnqueueCommand.WriteStart(writer, default, Utf8(queue), single: false, jobs.Count);
            foreach (PlainJob job in jobs)
                job.Write(writer);
        });
        var ids = new List<JobId>();
        ResultText.Of(CommandType.Enqueue, single: false, outcome.Result.Span, ids);
        return ids;
    }

    private CommandOutcome Submit(ShardId shard, CommandType type, BodyWriter write)
    {
        CommandOutcome outcome = cluster.Await(Node.SubmitAsync(shard, type, Encode(write)), $"{type}");
        Assert.Equal((OutcomeKind.Applied, ResultCode.Ok), (outcome.Kind, outcome.Code));
        return outcome;
    }

    private static byte[] Encode(BodyWriter write)
    {
        using var buffer = new PooledBuffer();
        write(new MessagePackWriter(buffer));
        return buffer.WrittenSpan.ToArray();
    }

    private static byte[] Utf8(string text) => Encoding.UTF8.GetBytes(text);

    private static ShardId ShardOf(string queue) => QueueName.ShardOf(Utf8(queue), Shards);

    /// <summary>
    /// Returns a queue name that hashes to the shard whose number is <c>distance</c> higher, wrapping around, than that of the
    /// shard that manages the test's cluster-wide limit.
    /// </summary>
    private static string QueueIn(string prefix, int distance) =>
        Enumerable
            .Range(0, 1_000)
            .Select(number => $"{prefix}{number}")
            .First(name => ShardOf(name).Value == (ShardOf(LimitName).Value + distance) % Shards);
}
