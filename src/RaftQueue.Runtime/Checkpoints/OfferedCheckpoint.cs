using RaftQueue.Pages;

namespace RaftQueue.Runtime;

/// <summary>A checkpoint that a peer offers: its metadata, the root hash of its page table and its page count.</summary>
internal readonly record struct OfferedCheckpoint(CheckpointInfo Info, ulong RootHash, long Pages);
