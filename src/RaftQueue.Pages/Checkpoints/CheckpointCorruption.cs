namespace RaftQueue.Pages;

/// <summary>
/// Describes one corruption in a checkpoint file. <see cref="CheckpointIndex"/> is the log index of the affected checkpoint, or
/// null if it is unknown. <see cref="Page"/> is null for a superblock or table node, which <see cref="Description"/> then
/// identifies.
/// </summary>
public sealed record CheckpointCorruption(long? CheckpointIndex, PageNumber? Page, string Description)
{
    /// <summary>Describes a page that does not match its table entry.</summary>
    internal static CheckpointCorruption ForPage(long? checkpointIndex, uint page, TableEntry entry) =>
        new(checkpointIndex, new PageNumber(page), $"wrong checksum in slot {entry.Slot}");

    public override string ToString() =>
        (CheckpointIndex is { } index ? $"checkpoint at index {index}: " : "")
        + (Page is { } page ? $"page {page}: " : "")
        + Description;
}
