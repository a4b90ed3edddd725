using System.Diagnostics;

namespace RaftQueue.Transport;

/// <summary>
/// Limits the total rate at which this node sends pages to other nodes. It is a token bucket that holds a tenth of a second's
/// worth of bytes, so that client traffic always keeps most of the disk, network and CPU. Thread-safe.
/// </summary>
public sealed class TransferBudget(long bytesPerSecond)
{
    private readonly Lock _gate = new();
    private readonly double _capacity = bytesPerSecond / 10.0;
    private double _bytes = bytesPerSecond / 10.0;
    private long _filledAt = Stopwatch.GetTimestamp();

    /// <summary>Charges the bytes that were just sent, and waits until the balance is no longer negative.</summary>
    public ValueTask TakeAsync(int bytes, CancellationToken cancellation)
    {
        TimeSpan wait;
        lock (_gate)
        {
            long now = Stopwatch.GetTimestamp();
            _bytes =
                Math.Min(_capacity, _bytes + (Stopwatch.GetElapsedTime(_filledAt, now).TotalSeconds * bytesPerSecond)) - bytes;
            _filledAt = now;
            if (_bytes >= 0)
                return ValueTask.CompletedTask;
            wait = TimeSpan.FromSeconds(-_bytes / bytesPerSecond);
        }

        return new ValueTask(Task.Delay(wait, cancellation));
    }
}
