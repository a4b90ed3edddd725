namespace RaftQueue.Pages;

/// <summary>Thrown if a checkpoint is corrupt. The missing data must be fetched from a peer.</summary>
public sealed class CheckpointCorruptedException(string path, CheckpointCorruption corruption)
    : Exception($"'{path}': {corruption}")
{
    public CheckpointCorruption Corruption { get; } = corruption;
}
