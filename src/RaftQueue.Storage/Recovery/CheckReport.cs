namespace RaftQueue.Storage;

/// <summary>The result of a <see cref="StorageCheck"/>.</summary>
/// <param name="Problems">
/// Each problem with its location: file, offset, shard and index. Empty if the directory is healthy.
/// </param>
/// <param name="Notes">A summary of the directory's contents.</param>
/// <param name="Logs">The readable part of each shard's log.</param>
public sealed record CheckReport(IReadOnlyList<string> Problems, IReadOnlyList<string> Notes, IReadOnlyList<CheckedLog> Logs)
{
    public bool IsHealthy => Problems.Count == 0;
}
