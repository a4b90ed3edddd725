using System.Diagnostics;
using System.Text.Json.Nodes;
using RaftQueue.Output;
using RaftQueue.Primitives;

namespace RaftQueue.Bench;

/// <summary>
/// Measures the cost of a small durable write without RaftQueue. It repeatedly overwrites 4 KiB of zero-filled blocks and calls
/// fdatasync, as the log of an idle cluster does for one job at a time.
/// </summary>
internal sealed class DiskBench
{
    private const int FileBytes = 16 * 1024 * 1024;
    private const int BlockBytes = 4096;
    private const int MaxP99Ms = 10;

    private readonly LatencyHistogram _writes = new();
    private TimeSpan _elapsed;
    private bool _isInMemory;

    private (string Name, string Reason) Verdict =>
        _isInMemory ? ("volatile", "the directory is in memory, so a restart of the machine loses every job.")
        : _writes.PercentileMs(0.99) > MaxP99Ms
            ? ("slow", $"P99 is above {MaxP99Ms} ms, and every enqueue, lease and ack waits for such a write. Use a local SSD.")
        : ("ok", $"P99 is at most {MaxP99Ms} ms, which is fast enough for production.");

    /// <summary>Writes to a temporary file in an existing directory for the given time, and then deletes the file.</summary>
    /// <exception cref="DiskException">A disk operation failed.</exception>
    public void Run(IDisk disk, string directory, TimeSpan time, CancellationToken stop)
    {
        // The name is unpredictable, so that another user of the directory cannot prepare a link with that name.
        string path = Path.Combine(directory, $"raftqueue-bench-disk-{Guid.NewGuid():N}.tmp");
        try
        {
            using IDiskFile file = disk.Open(path, create: true);
            _isInMemory = new DriveInfo(Path.GetFullPath(directory)).DriveFormat is "tmpfs" or "ramfs";
            file.Allocate(FileBytes);
            byte[] block = new byte[BlockBytes];
            long start = Stopwatch.GetTimestamp();
            for (int number = 1; !stop.IsCancellationRequested && (_elapsed = Stopwatch.GetElapsedTime(start)) < time; number++)
            {
                // Change the data each time, so that a disk that detects unchanged blocks cannot skip the write.
                BitConverter.TryWriteBytes(block, number);
                long before = Stopwatch.GetTimestamp();
                file.WriteAt((long)number * BlockBytes % FileBytes, block);
                file.DataSync();
                _writes.Record(Stopwatch.GetTimestamp() - before);
            }
        }
        finally
        {
            disk.Delete(path);
        }
    }

    public void WriteTo(TextWriter writer)
    {
        writer.WriteLine($"4 KiB writes over zero-filled blocks, each followed by fdatasync, {_elapsed.TotalSeconds:0.00} s");
        var table = new TextTable("WRITES", "PER SECOND", "P50 ms", "P90 ms", "P99 ms", "P99.9 ms", "MAX ms");
        table.Add(_writes.Cells(_elapsed));
        table.Write(writer);
        writer.WriteLine($"{Verdict.Name}: {Verdict.Reason}");
    }

    public JsonObject ToJson() =>
        new JsonObject
        {
            ["writes"] = _writes.Count,
            ["seconds"] = _elapsed.TotalSeconds,
            ["p50Ms"] = _writes.PercentileMs(0.5),
            ["p90Ms"] = _writes.PercentileMs(0.9),
            ["p99Ms"] = _writes.PercentileMs(0.99),
            ["p999Ms"] = _writes.PercentileMs(0.999),
            ["maxMs"] = _writes.MaxMs,
            ["verdict"] = Verdict.Name,
        };
}
