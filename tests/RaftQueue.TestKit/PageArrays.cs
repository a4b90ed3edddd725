namespace RaftQueue.TestKit;

/// <summary>
/// A per-thread pool of page-sized arrays, reused by successive <c>FakeDisk</c> instances. A simulation run writes tens of
/// thousands of pages, and such long-lived arrays are expensive to garbage collect. Rented arrays are not cleared.
/// </summary>
internal static class PageArrays
{
    private const int MaxKept = 16_384;

    [ThreadStatic]
    private static Stack<byte[]>? _spares;

    /// <summary>Gets a shared array of zeros. It must never be written, and <see cref="Return"/> ignores it.</summary>
    public static byte[] Zeros { get; } = new byte[FakeInode.PageBytes];

    public static byte[] Rent() =>
        _spares is not null && _spares.TryPop(out byte[]? spare)
            ? spare
            : GC.AllocateUninitializedArray<byte>(FakeInode.PageBytes);

    public static void Return(byte[]? array)
    {
        if (array is null || ReferenceEquals(array, Zeros))
            return;
        _spares ??= new Stack<byte[]>();
        if (_spares.Count < MaxKept)
            _spares.Push(array);
    }

    /// <summary>Returns the array itself, or a writable copy if it is <see cref="Zeros"/>.</summary>
    public static byte[] EnsureWritable(byte[] array)
    {
        if (!ReferenceEquals(array, Zeros))
            return array;
        byte[] copy = Rent();
        copy.AsSpan().Clear();
        return copy;
    }
}
