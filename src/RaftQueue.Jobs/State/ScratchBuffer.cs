namespace RaftQueue.Jobs.State;

/// <summary>A reusable byte array that grows on demand. Its content is lost when <see cref="Take"/> grows it.</summary>
internal sealed class ScratchBuffer
{
    private const int InitialBytes = 4096;
    private const int RetainedBytes = 64 * 1024;
    private byte[] _bytes = new byte[InitialBytes];

    /// <summary>Returns exactly <paramref name="length"/> uninitialized bytes, valid until the next call.</summary>
    public Span<byte> Take(int length)
    {
        if (length > _bytes.Length)
            _bytes = GC.AllocateUninitializedArray<byte>(Math.Max(length, 2 * _bytes.Length));
        return _bytes.AsSpan(0, length);
    }

    public void Trim()
    {
        if (_bytes.Length > RetainedBytes)
            _bytes = new byte[InitialBytes];
    }
}
