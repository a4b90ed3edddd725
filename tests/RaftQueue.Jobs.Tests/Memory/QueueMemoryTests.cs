using System.Globalization;
using System.Runtime.CompilerServices;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.State;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;
using RaftQueue.Pages;
using RaftQueue.TestKit;
using Xunit.Abstractions;

namespace RaftQueue.Jobs.Tests;

/// <summary>
/// Queues use no more memory than the amount that is counted for them against the node's memory budget, regardless of how they
/// were used.
/// </summary>
public sealed class QueueMemoryTests(ITestOutputHelper output) : IDisposable
{
    private const int Queues = 3_000;
    private const long Hour = 3_600_000;

    private readonly CheckpointFile _file = NewFile();
    private readonly PlainJob _job = new() { Payload = $"\"{new string('x', 300)}\"", DelayMs = Hour };

    [Fact]
    [Trait("Category", "Long")]
    public void AQueueStaysWithinItsMemoryEstimateAfterItsJobsBecameDue()
    {
        using var shard = new Shard(new Replica(checkReads: false, residentPages: 5_000, file: _file));
        for (int i = 0; i < Queues; i++)
            shard.Enqueue(NameOf(i), _job);
        shard.Enqueue("others", [.. Enumerable.Repeat(_job, 1_000)]);
        shard.Replica.Reload(_file); // From here on, jobs that are due soon are prefetched.
        AdvanceUntilDue(shard);
        for (int i = 0; i < Queues; i++)
            shard.Run(CommandType.Nack, Bodies.Nack(shard.Lease(NameOf(i)), delayMs: Hour));
        AdvanceUntilDue(shard);
        Assert.True(shard.Replica.Pages.PrefetchDepth > 100, "prefetching must still be active");

        using var empty = new Replica(checkReads: false);
        long used = BytesOf(shard.Replica);
        shard.Replica.Reopen();
        long reopened = BytesOf(shard.Replica);
        double bytes = (reopened - BytesOf(empty)) / (Queues + 1.0);
        output.WriteLine($"{bytes:F2} bytes per queue; {used - reopened} bytes more before reopening");
        Assert.InRange(bytes, QueueTable.BytesPerQueue * 0.8, QueueTable.BytesPerQueue + NameOf(0).Length);
        // Allow for the buffer of recent job events, which the store had before it was reopened but not afterwards.
        int recentEvents = RecentEvents.Capacity * Unsafe.SizeOf<JobEvent>();
        Assert.InRange(used - reopened, 0, 100_000 + recentEvents);
        Assert.InRange(
            shard.Replica.Pages.ExternalBytes,
            (Queues + 1) * QueueTable.BytesPerQueue,
            (Queues + 1) * (QueueTable.BytesPerQueue + 8)
        );
    }

    /// <summary>
    /// Settings with many short JSON pointers are the worst case for the estimate, because each pointer uses more memory than the
    /// length of its text.
    /// </summary>
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(64)]
    public void ParsedSettingsStayWithinTheirMemoryEstimate(int pointers)
    {
        byte[] map = Map(pointers);
        var settings = new QueueSettings[1_000];
        for (int i = 0; i < settings.Length; i++)
            Assert.True(QueueSettings.TryParse(map, out settings[i]));
        double bytes = new ObjectGraph().Add([.. settings]) / (double)settings.Length;
        output.WriteLine($"{bytes:F0} bytes measured, {settings[0].MemoryBytes} estimated");
        Assert.InRange(bytes, settings[0].MemoryBytes * 0.4, settings[0].MemoryBytes);
    }

    public void Dispose() => _file.Dispose();

    private static byte[] Map(int pointers)
    {
        using var buffer = new PooledBuffer();
        var writer = new MessagePackWriter(buffer);
        writer.WriteMapHeader(2);
        writer.WriteString("uniqueBy"u8);
        writer.WriteArrayHeader(pointers);
        for (int i = 0; i < pointers; i++)
            writer.WriteString($"/{i}");
        writer.WriteString("defaults"u8);
        writer.WriteMapHeader(1);
        writer.WriteString("type"u8);
        writer.WriteString("mail"u8);
        return buffer.WrittenSpan.ToArray();
    }

    /// <summary>Returns the bytes that the store retains, excluding its pages and the output of the last entry.</summary>
    private static long BytesOf(Replica replica)
    {
        var graph = new ObjectGraph();
        graph.Add(replica.Pages, replica.Output);
        return graph.Add(replica.Store);
    }

    private static void AdvanceUntilDue(Shard shard)
    {
        shard.Advance(Hour);
        while (shard.Store.HasDueWork)
            shard.Advance(0);
    }

    private static string NameOf(int queue) => queue.ToString("d6", CultureInfo.InvariantCulture);

    private static CheckpointFile NewFile()
    {
        var disk = new FakeDisk();
        disk.CreateDirectory("/data");
        return CheckpointFile.OpenOrCreate(disk, "/data/checkpoint", new CheckpointOptions());
    }
}
