using System.Runtime.InteropServices;

namespace RaftQueue.Pages;

/// <summary>
/// A page table node's reference to one child: its slot in this file, the CRC32C of its 4 KiB block, and a content hash that is
/// the same in every file. An all-zero entry means no child. The on-disk layout equals the in-memory layout.
/// </summary>
[StructLayout(LayoutKind.Sequential, Pack = 1)]
internal readonly record struct TableEntry(uint Slot, uint Crc, ulong Hash)
{
    public bool IsEmpty => Slot == 0;
}
