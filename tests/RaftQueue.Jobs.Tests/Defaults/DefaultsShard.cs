using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Bulk;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Tests.Defaults;

/// <summary>One queue of a shard, as its producers, its worker and an operator use it.</summary>
internal sealed class DefaultsShard : IDisposable
{
    public const string Queue = "q";
    public const long DayMs = 86_400_000;

    public DefaultsShard(byte version = 5, ReplicatedSettings? settings = null)
    {
        Shard = new Shard { ClusterVersion = version };
        Shard.Run(CommandType.Settings, Bodies.Settings((settings ?? new()) with { Shards = 1 }));
    }

    public Shard Shard { get; }

    public JobDetails? this[JobId id] => Shard.Replica.Snapshot(id);

    public (long HeldGroups, long Unread) Counts
    {
        get
        {
            using var encoded = new PooledBuffer();
            Assert.True(Shard.Store.TryWriteQueue("q"u8, new MessagePackWriter(encoded)));
            var reader = new MessagePackReader(encoded.WrittenSpan);
            Assert.True(QueueView.TryRead(ref reader, out QueueView view));
            return (view.HeldGroups, view.JobsWithUnreadMessages);
        }
    }

    public (JobId? Predecessor, bool HoldsGroup, int Unread) Marks(JobId id)
    {
        using var encoded = new PooledBuffer();
        Assert.True(Shard.Store.TryWriteJob(id, withPayload: false, new MessagePackWriter(encoded)));
        var reader = new MessagePackReader(encoded.WrittenSpan);
        Assert.True(JobView.TryRead(ref reader, out JobView view));
        return (view.Predecessor, view.HoldsGroup, view.UnreadMessages);
    }

    public ResultCode Try(CommandType type, byte[] body)
    {
        ResultCode code = Shard.RunAs(null, type, body);
        Shard.FinishOperations();
        return code;
    }

    public void Run(CommandType type, byte[] body) => Assert.Equal(ResultCode.Ok, Try(type, body));

    public ResultCode Set(string name, object? value) =>
        Try(CommandType.PutQueue, Bodies.PutQueue(Queue, replaceAll: false, new ModelMap { [name] = value }.Write));

    public JobId Enqueue(PlainJob job) => Assert.Single(Shard.Enqueue(Queue, job));

    public List<LeaseToken> LeaseAll() => Shard.Lease(Queue, maxJobs: 100, leaseMs: DayMs);

    public LeaseToken Lease() => Assert.Single(LeaseAll());

    public void Ack(LeaseToken lease, string? result = null) => Run(CommandType.Ack, Bodies.Ack([lease], result));

    public void Fail(LeaseToken lease) => Run(CommandType.Nack, Bodies.Nack([lease], delayMs: 0));

    public JobId Kill(LeaseToken lease)
    {
        Run(CommandType.Nack, Bodies.Nack([lease], "bad deployment", dead: true));
        return lease.Job;
    }

    public ResultCode Retry(JobId id) => Try(CommandType.Retry, Bodies.CancelOrRetry(id));

    public void Cancel(JobId id) => Run(CommandType.Cancel, Bodies.CancelOrRetry(id));

    public void Redrive() => Run(CommandType.Redrive, Bodies.Operation(Queue));

    public void Bulk(BulkAction action, JobState state, bool holdsGroup = false, bool hasUnread = false, string? to = null)
    {
        byte[] target = System.Text.Encoding.UTF8.GetBytes(to ?? "");
        byte[] body = Command.Encode(
            (in writer) =>
                BulkCommand.Write(
                    writer,
                    default,
                    action,
                    new JobFilter
                    {
                        Queue = "q"u8,
                        States = 1 << (int)state,
                        HoldsGroup = holdsGroup,
                        HasUnreadMessages = hasUnread,
                    },
                    target
                )
        );
        Run(CommandType.Bulk, body);
    }

    public void Wait(long days)
    {
        Shard.Advance(days * DayMs);
        Shard.FinishOperations();
    }

    /// <summary>Runs all jobs, and returns their payloads. Those that were leased together are joined by a plus sign.</summary>
    public string Drain()
    {
        List<string> rounds = [];
        while (LeaseAll() is [_, ..] leases)
        {
            rounds.Add(string.Join('+', leases.Select(lease => this[lease.Job]!.Payload)));
            Run(CommandType.Ack, Bodies.Ack(leases));
        }

        return string.Join(' ', rounds);
    }

    public void Dispose()
    {
        Capacity.ByteRecount.Check(Shard.Replica);
        Shard.Dispose();
    }
}
