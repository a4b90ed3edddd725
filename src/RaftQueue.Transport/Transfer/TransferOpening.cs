using System.Diagnostics.CodeAnalysis;

namespace RaftQueue.Transport;

/// <summary>The result of <see cref="ITransferClient.OpenAsync"/>.</summary>
/// <param name="Stream">The stream, if the checkpoint was opened. The caller must dispose it.</param>
/// <param name="Reason">The reason for a failure, for logging.</param>
public sealed record TransferOpening(TransferOutcome Outcome, ITransferStream? Stream, string? Reason)
{
    [MemberNotNullWhen(true, nameof(Stream))]
    public bool IsOpen => Stream is not null;
}
