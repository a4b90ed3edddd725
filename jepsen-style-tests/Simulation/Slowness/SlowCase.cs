namespace RaftQueue.Simulation;

/// <summary>A cluster whose disks and links are slow for the whole run.</summary>
/// <param name="SyncMs">The duration of a sync on each node.</param>
/// <param name="LinkMs">The one-way delay between each pair of nodes, in the order 1-2, 1-3, …, 2-3, ….</param>
/// <param name="HasJitter">Whether each sync takes a random time between a quarter of its duration and all of it.</param>
/// <param name="DiesSilently">Whether the leader's connections stay open when it dies in the middle of the run.</param>
internal sealed record SlowCase(ulong Seed, int Shards, int[] SyncMs, int[] LinkMs, bool HasJitter, bool DiesSilently)
{
    public override string ToString() =>
        $"{Shards} shards, syncs of {(HasJitter ? "up to " : "")}[{string.Join(", ", SyncMs)}] ms, "
        + $"links of [{string.Join(", ", LinkMs)}] ms, the leader {(DiesSilently ? "vanishes" : "is killed")}";
}
