using RaftQueue.Checkers;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;
using RaftQueue.Runtime;

namespace RaftQueue.Simulation;

/// <summary>Builds command bodies and parses results for tests.</summary>
internal static class TestCommands
{
    public static byte[] Enqueue(ReadOnlySpan<byte> queue, ReadOnlySpan<byte> payload, long? delayMs)
    {
        using var buffer = new PooledBuffer();
        var writer = new MessagePackWriter(buffer);
        EnqueueCommand.WriteStart(writer, default, queue, single: true, 1);
        new JobSpec
        {
            PayloadKind = PayloadKind.Json,
            Payload = payload,
            DelayMs = delayMs,
        }.Write(writer);
        return buffer.WrittenSpan.ToArray();
    }

    /// <summary>Builds a lease command for one queue.</summary>
    /// <param name="key">The byte from which an idempotency key is derived, or 0 for none.</param>
    /// <param name="pullAheadMs">How early a scheduled job may be leased.</param>
    public static byte[] Lease(ReadOnlySpan<byte> queue, int maxJobs, long leaseMs, byte key = 0, long pullAheadMs = 0)
    {
        using var buffer = new PooledBuffer();
        var writer = new MessagePackWriter(buffer);
        scoped CommandEnvelope envelope = default;
        Span<byte> hash = stackalloc byte[CommandEnvelope.HashBytes];
        hash.Fill(key);
        if (key != 0)
        {
            envelope.ScopedKey = hash;
            envelope.BodyHash = hash;
        }

        LeaseCommand.WriteStart(writer, envelope, 1);
        writer.WriteString(queue);
        LeaseCommand.WriteEnd(writer, maxJobs, leaseMs, "tester"u8, pullAheadMs, 8 << 20);
        return buffer.WrittenSpan.ToArray();
    }

    /// <summary>Builds a lease command for several queues, in the given order.</summary>
    public static byte[] Lease(IReadOnlyCollection<string> queues, long pullAheadMs = 0)
    {
        using var buffer = new PooledBuffer();
        var writer = new MessagePackWriter(buffer);
        LeaseCommand.WriteStart(writer, default, queues.Count);
        foreach (string queue in queues)
            writer.WriteString(queue);
        LeaseCommand.WriteEnd(writer, 1, 60_000, "tester"u8, pullAheadMs, 8 << 20);
        return buffer.WrittenSpan.ToArray();
    }

    public static byte[] Ack(JobId job, ulong fence, ReadOnlySpan<byte> result = default)
    {
        using var buffer = new PooledBuffer();
        var writer = new MessagePackWriter(buffer);
        LeaseVerbCommand.WriteStart(writer, default, 1);
        new AckItem { Lease = new LeaseReference(job.Slot, job.Sequence, fence), Result = result }.Write(writer);
        return buffer.WrittenSpan.ToArray();
    }

    /// <summary>Builds the body of a purge or redrive.</summary>
    public static byte[] OfQueue(ReadOnlySpan<byte> queue)
    {
        using var buffer = new PooledBuffer();
        QueueCommand.Write(new MessagePackWriter(buffer), default, queue);
        return buffer.WrittenSpan.ToArray();
    }

    /// <summary>Returns the per-lease status from the result of a call on a single lease, such as an ack.</summary>
    public static LeaseVerbStatus Status(in CommandOutcome outcome)
    {
        Require.Readable(CommandResultReader.TryRead(outcome.Result.Span, out CommandResultReader result));
        MessagePackReader body = result.Body;
        Require.Readable(body.TryOpenRows(out _));
        Require.Readable(LeaseVerbRow.TryRead(ref body, out LeaseVerbRow row));
        return row.Status;
    }

    public static List<(JobId Job, ulong Fence, string Payload)> Grants(in CommandOutcome outcome)
    {
        var grants = new List<(JobId, ulong, string)>();
        if (outcome.Code != ResultCode.Ok)
            return grants;
        Require.Readable(CommandResultReader.TryRead(outcome.Result.Span, out CommandResultReader result));
        MessagePackReader body = result.Body;
        Require.Readable(body.TryOpenRows(out int count));
        for (int i = 0; i < count; i++)
        {
            Require.Readable(GrantView.TryRead(ref body, out GrantView grant));
            var id = new JobId(grant.Job.Sequence, outcome.Shard, grant.Job.Slot);
            grants.Add((id, grant.Fence, System.Text.Encoding.UTF8.GetString(grant.Job.Payload)));
        }

        return grants;
    }
}
