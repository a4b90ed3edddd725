namespace RaftQueue.Storage;

/// <summary>How much the log has written, and when it last wrote. The WAL loop records it, and any thread may read it.</summary>
public sealed class LogActivity
{
    /// <summary>This is much longer than the gaps between the entries of a moderate load.</summary>
    private const long IdleMicroseconds = 100_000;

    private long _writtenBytes;
    private long _idleFromMicroseconds = long.MinValue;

    /// <summary>Gets the bytes written since the log was opened, including headers and padding.</summary>
    public long WrittenBytes => Volatile.Read(ref _writtenBytes);

    public bool IsIdle(long nowMicroseconds) => nowMicroseconds >= Volatile.Read(ref _idleFromMicroseconds);

    /// <summary>Marks the log as busy until the next <see cref="Record"/>, however slow the disk is.</summary>
    internal void BeginDiskCall() => Volatile.Write(ref _idleFromMicroseconds, long.MaxValue);

    internal void Record(long bytes, long nowMicroseconds)
    {
        Volatile.Write(ref _writtenBytes, _writtenBytes + bytes);
        Volatile.Write(ref _idleFromMicroseconds, nowMicroseconds + IdleMicroseconds);
    }
}
