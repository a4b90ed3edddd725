namespace RaftQueue.Outbox;

/// <summary>When one run of a relay ends.</summary>
/// <param name="Drains">Whether it ends when no more rows can be relayed.</param>
/// <param name="Finish">Ends it after the rows that are committed by then. <paramref name="Stop"/> implies this signal.</param>
/// <param name="Stop">Prevents further requests.</param>
/// <param name="Abort">Cancels open requests and statements.</param>
internal sealed record RelayRun(bool Drains, CancellationToken Finish, CancellationToken Stop, CancellationToken Abort);
