namespace RaftQueue.Simulation;

/// <summary>
/// A slice of a pooled array that has <paramref name="TotalLength"/> bytes in flight. The receiver of the last slice returns the
/// array to the pool.
/// </summary>
internal readonly record struct InFlightBytes(byte[] Array, int Start, int Length, int TotalLength);
