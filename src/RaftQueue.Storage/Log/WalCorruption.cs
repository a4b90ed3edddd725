namespace RaftQueue.Storage;

/// <summary>
/// A range of a log file, from <see cref="From"/> up to <see cref="To"/>, that was synced but can no longer be read.
/// </summary>
internal sealed record WalCorruption(string Path, long From, long To, string Description)
{
    public override string ToString() => $"'{Path}' offset {From} to {To}: {Description}";
}
