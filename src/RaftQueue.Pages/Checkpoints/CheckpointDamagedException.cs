namespace RaftQueue.Pages;

/// <summary>Thrown if a checkpoint is corrupt. The missing data must be fetched from a peer.</summary>
public sealed class CheckpointDamagedException(string path, CheckpointDamage damage) : Exception($"'{path}': {damage}")
{
    /// <summary>The kind and location of the corruption.</summary>
    public CheckpointDamage Damage { get; } = damage;
}
