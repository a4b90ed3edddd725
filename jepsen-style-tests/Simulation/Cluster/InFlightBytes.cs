namespace RaftQueue.Simulation;

/// <summary>
/// Bytes in transit on a simulated connection: all or part of one write (a chunk), as a slice of a pooled array. The whole chunk
/// has <paramref name="TotalLength"/> bytes, and the receiver of its last piece returns the array to the pool.
/// </summary>
internal readonly record struct InFlightBytes(byte[] Array, int Start, int Length, int TotalLength);
