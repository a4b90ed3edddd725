using System.Runtime.InteropServices;

namespace RaftQueue.Jobs.State;

/// <summary>
/// Tracks whether a backup has paused this shard's message exchange with other shards, and when the last exchange happened. An
/// exchange is the receipt of a message, or the confirmation that a sent message was received. Stored in the root page, so a
/// pause survives leader changes and restarts.
/// </summary>
[StructLayout(LayoutKind.Sequential, Pack = 2)]
internal struct DeliveryPause
{
    /// <summary>
    /// The end of the pause, as cluster time in Unix ms. Until then, messages from other shards and delivery confirmations are
    /// rejected.
    /// </summary>
    public long UntilMs;

    /// <summary>Identifies the backup that requested the pause.</summary>
    public ulong Holder;

    /// <summary>
    /// The index of the last log entry that received a message from another shard or confirmed a delivery to one, or 0 if there
    /// was none.
    /// </summary>
    public long LastExchangeIndex;

    /// <summary>
    /// Applies a command that pauses message delivery between shards for a backup. Only the backup that holds an active pause can
    /// extend or end it, so concurrent backups take turns.
    /// </summary>
    public ResultCode Apply(ReadOnlySpan<byte> body, long nowMs)
    {
        if (!PauseDeliveryCommand.TryRead(body, out PauseDeliveryCommand command))
            return ResultCode.InvalidCommand;
        if (nowMs < UntilMs && command.Holder != Holder)
            return ResultCode.DeliveryPaused;
        Holder = command.Holder;
        UntilMs = nowMs + command.DurationMs;
        return ResultCode.Ok;
    }

    /// <summary>
    /// Records that the log entry at <paramref name="index"/> receives a message from another shard or confirms the delivery of a
    /// message to one. Returns false if a backup has paused such messages.
    /// </summary>
    public bool TryExchange(long index, long nowMs)
    {
        if (nowMs < UntilMs)
            return false;
        LastExchangeIndex = index;
        return true;
    }
}
