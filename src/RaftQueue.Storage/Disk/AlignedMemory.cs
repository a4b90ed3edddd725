using System.Runtime.InteropServices;
using RaftQueue.Primitives;

namespace RaftQueue.Storage;

/// <summary>Memory that is aligned for direct I/O, and that the garbage collector never moves.</summary>
internal static class AlignedMemory
{
    /// <summary>These pages are only read, so they need no physical memory of their own.</summary>
    public static ReadOnlyMemory<byte> Zeros { get; } = Allocate(1024 * 1024);

    public static Memory<byte> Allocate(int bytes)
    {
        byte[] array = GC.AllocateArray<byte>(bytes + IDiskFile.DirectBlockBytes, pinned: true);
        nint address = Marshal.UnsafeAddrOfPinnedArrayElement(array, 0);
        return array.AsMemory((int)(-address & (IDiskFile.DirectBlockBytes - 1)), bytes);
    }
}
