using RaftQueue.Jobs;
using RaftQueue.MessagePack;

namespace RaftQueue.Runtime;

/// <summary>
/// Reads the state between two entries and writes the result to the buffer. Must take at most a millisecond. Returns false if
/// nothing was found.
/// </summary>
public delegate bool StateRead<in TArgument>(JobStore store, TArgument argument, PooledBuffer into);
