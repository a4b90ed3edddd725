using System.Text;

namespace RaftQueue.Client;

/// <summary>
/// The log lines of a run that the cluster has not confirmed. A batch is sent unchanged until it is confirmed, and precedes the
/// newer lines in the finishing call, so that the cluster recognizes the lines that it already has. Thread-safe.
/// </summary>
internal sealed class RunLog
{
    public const int MaxLevelBytes = 32;
    public const int MaxMessageBytes = 16 * 1024;

    // Less than the 64 KiB that a job keeps, so that the line that reports dropped lines is kept too.
    private const int MaxWaitingBytes = 63 * 1024;
    private const int LineOverheadBytes = 16;

    private readonly Lock _lock = new();
    private readonly Queue<NewLogLine> _waiting = new();
    private NewLogLine[] _batch = [];
    private int _waitingBytes;
    private long _dropped;
    private long _earliestMs;

    public bool HasUnconfirmed
    {
        get
        {
            lock (_lock)
                return _batch.Length + _waiting.Count > 0;
        }
    }

    /// <summary>Adds a line, and drops the oldest waiting lines if there are more than the job would keep.</summary>
    public void Add(string message, string? level)
    {
        message = Truncate(message);
        lock (_lock)
        {
            _earliestMs = Math.Max(_earliestMs, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());
            var line = new NewLogLine(message) { Level = level, At = DateTimeOffset.FromUnixTimeMilliseconds(_earliestMs) };
            _waiting.Enqueue(line);
            for (_waitingBytes += SizeOf(line); _waitingBytes > MaxWaitingBytes; _dropped++)
                _waitingBytes -= SizeOf(_waiting.Dequeue());
        }
    }

    /// <summary>Returns the lines for an extend, or null if there are none. Call <see cref="Confirm"/> if it succeeds.</summary>
    public IReadOnlyList<NewLogLine>? NextBatch()
    {
        lock (_lock)
        {
            if (_batch.Length == 0)
                _batch = TakeWaiting();
            return _batch.Length == 0 ? null : _batch;
        }
    }

    public void Confirm()
    {
        lock (_lock)
            _batch = [];
    }

    /// <summary>Returns all unconfirmed lines, or null if there are none.</summary>
    public IReadOnlyList<NewLogLine>? FinalBatch()
    {
        lock (_lock)
        {
            _batch = [.. _batch, .. TakeWaiting()];
            return _batch.Length == 0 ? null : _batch;
        }
    }

    private static int SizeOf(NewLogLine line) =>
        LineOverheadBytes + Encoding.UTF8.GetByteCount(line.Level ?? "") + Encoding.UTF8.GetByteCount(line.Message);

    private static string Truncate(string message)
    {
        if (message.Length <= MaxMessageBytes / 3)
            return message;
        System.Text.Unicode.Utf8.FromUtf16(message, new byte[MaxMessageBytes], out int length, out _);
        return message[..length];
    }

    private NewLogLine[] TakeWaiting()
    {
        if (_waiting.Count == 0)
            return [];
        NewLogLine[] lines = _dropped == 0 ? [.. _waiting] : [DroppedNotice(), .. _waiting];
        _waiting.Clear();
        (_waitingBytes, _dropped) = (0, 0);
        _earliestMs++; // An equal line in the next batch must not look like a repeated one.
        return lines;
    }

    private NewLogLine DroppedNotice() =>
        new($"{_dropped} lines were dropped because they were written faster than they could be sent.")
        {
            Level = "warning",
            At = _waiting.Peek().At,
        };
}
