using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.TestKit;

/// <summary>Builds the log entries of the <c>raftqueue bench</c> workloads, with 100-byte jobs.</summary>
public sealed class JobWorkload : IDisposable
{
    public const long MonthMs = 30L * 86_400_000;

    private readonly SplitMix64 _random = new(7);
    private readonly PooledBuffer _body = new(1 << 20);
    private readonly List<LeaseReference> _leases = [];
    private readonly ApplyOutput _output = new() { Local = new Incarnation(1) };
    private long _index;

    /// <summary>Gets or sets the timestamp of the next entry, in Unix milliseconds.</summary>
    public long NowMs { get; set; } = 1_800_000_000_000;

    /// <summary>Returns a cluster's first entry, which gives ids and fences their real size.</summary>
    public byte[] StartCluster() => Seal((CommandType)CommandFrame.MembershipType);

    /// <summary>Enqueues jobs that are either due now or scheduled over 30 days.</summary>
    public byte[] Enqueue(int jobs, bool isScheduled)
    {
        Span<byte> payload = stackalloc byte[100];
        payload.Fill((byte)'1');
        var writer = new MessagePackWriter(_body);
        EnqueueCommand.WriteStart(writer, default, "scheduled"u8, single: false, jobs);
        for (int i = 0; i < jobs; i++)
            new JobSpec
            {
                PayloadKind = PayloadKind.Json,
                Payload = payload,
                DelayMs = isScheduled ? NextDelayMs() : null,
            }.Write(writer);
        return Seal(CommandType.Enqueue);
    }

    /// <summary>Leases the earliest jobs, even ahead of their due time.</summary>
    public byte[] Lease(int jobs)
    {
        var writer = new MessagePackWriter(_body);
        LeaseCommand.WriteStart(writer, default, 1);
        writer.WriteString("scheduled"u8);
        LeaseCommand.WriteEnd(writer, jobs, 60_000, "bench"u8, MonthMs, 8 << 20);
        return Seal(CommandType.Lease);
    }

    /// <summary>Reschedules the jobs that the previous entry leased to times spread over 30 days.</summary>
    public byte[] Reschedule()
    {
        MessagePackWriter writer = StartFinishing();
        foreach (LeaseReference lease in _leases)
            new RescheduleItem { Lease = lease, DelayMs = NextDelayMs() }.Write(writer);
        return Seal(CommandType.Reschedule);
    }

    /// <summary>Acks the jobs that the previous entry leased.</summary>
    public byte[] Ack()
    {
        MessagePackWriter writer = StartFinishing();
        foreach (LeaseReference lease in _leases)
            new AckItem { Lease = lease }.Write(writer);
        return Seal(CommandType.Ack);
    }

    public byte[] Purge()
    {
        QueueCommand.Write(new MessagePackWriter(_body), default, "scheduled"u8);
        return Seal(CommandType.Purge);
    }

    /// <summary>Advances background work by one step of the standard size.</summary>
    public byte[] Tick()
    {
        EmptyCommand.Write(new MessagePackWriter(_body));
        return Seal(CommandType.Tick);
    }

    /// <summary>Returns an entry with any other command.</summary>
    public byte[] Command(CommandType type, ReadOnlySpan<byte> body)
    {
        _body.Write(body);
        return Seal(type);
    }

    public void Apply(JobStore jobs, byte[] entry)
    {
        Invariant.That(EntryHeader.TryRead(entry, out EntryHeader header), "the entry has a header");
        _output.Clear();
        jobs.Apply(header, entry, _output);
    }

    /// <summary>Returns the encoded result of the previous entry's command.</summary>
    public byte[] LastResult() => _output.Encoded(_output.Results[0]).ToArray();

    public void Dispose()
    {
        _body.Dispose();
        _output.Dispose();
    }

    private long NextDelayMs() => 1 + _random.NextBelow(MonthMs);

    private MessagePackWriter StartFinishing()
    {
        _leases.Clear();
        Invariant.That(
            CommandResultReader.TryRead(_output.Encoded(_output.Results[0]), out CommandResultReader result)
                && result.Body.TryOpenRows(out int count)
                && count > 0,
            "jobs are leased"
        );
        while (GrantView.TryRead(ref result.Body, out GrantView grant))
            _leases.Add(new LeaseReference(grant.Job.Slot, grant.Job.Sequence, grant.Fence));
        var writer = new MessagePackWriter(_body);
        LeaseVerbCommand.WriteStart(writer, default, _leases.Count);
        return writer;
    }

    private byte[] Seal(CommandType type)
    {
        byte[] entry = new byte[EntryHeader.Size + CommandFrame.HeaderSize + _body.Length];
        var frame = new CommandFrame((ushort)type, _output.Local, (ulong)++_index, _body.WrittenSpan);
        int length = frame.Write(entry.AsSpan(EntryHeader.Size));
        var header = new EntryHeader(
            EntryHeader.CurrentFormat,
            ClusterVersions.Newest,
            new ShardId(0),
            1,
            new Term(1),
            new LogIndex(_index),
            NowMs,
            length
        );
        header.Seal(entry);
        _body.Clear();
        return entry;
    }
}
