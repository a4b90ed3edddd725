using RaftQueue.Primitives;

namespace RaftQueue.Transport;

/// <summary>
/// The result of <see cref="ITransferStream.ReadAsync"/>: pages, a notice that the checkpoint is gone, or a broken connection.
/// </summary>
/// <param name="Names">The identifiers of the requested pages.</param>
/// <param name="Found">Whether the sender has each requested page.</param>
/// <param name="Contents">The pages that were found, concatenated.</param>
/// <param name="IsGone">Whether the sender no longer retains this checkpoint.</param>
/// <param name="Broken">The reason why the connection broke, or null if it did not.</param>
public sealed record TransferReadResult(
    IReadOnlyList<PageName> Names,
    IReadOnlyList<bool> Found,
    ReadOnlyMemory<byte> Contents,
    bool IsGone,
    string? Broken
)
{
    public static TransferReadResult Gone { get; } = new([], [], default, IsGone: true, null);

    public static TransferReadResult Break(string reason) => new([], [], default, IsGone: false, reason);
}
