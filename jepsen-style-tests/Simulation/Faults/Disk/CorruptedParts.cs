namespace RaftQueue.Simulation;

[Flags]
internal enum CorruptedParts
{
    None = 0,

    /// <summary>The log. The next start detects the corruption because it reads the entire log.</summary>
    Log = 1,

    /// <summary>A checkpoint is corrupted. The node may not detect this until much later.</summary>
    Checkpoints = 2,

    /// <summary>One copy of the hard state. The corruption matters only if the other copy is lost.</summary>
    HardState = 4,

    /// <summary>
    /// One of the two copies of the node's identity file. The corruption matters only if the other copy is lost.
    /// </summary>
    Identity = 8,
}
