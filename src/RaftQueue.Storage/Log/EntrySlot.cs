using RaftQueue.Consensus;
using RaftQueue.Primitives;

namespace RaftQueue.Storage;

/// <summary>
/// The location of one entry: in memory, in a segment (if <see cref="Position"/>.Segment is above zero), or both.
/// </summary>
internal record struct EntrySlot(Term Term, int Bytes, WalPosition Position, LogEntry? Entry);
