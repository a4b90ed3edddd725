using System.Runtime.InteropServices;
using RaftQueue.Jobs.Commands;

namespace RaftQueue.Jobs.State;

/// <summary>
/// Whether the shard exchanges messages with other shards, and when it last did. An exchange is the receipt of a message, or the
/// confirmation that a sent message was received. Stored in the root page, so a pause survives leader changes and restarts.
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
    /// The index of the last log entry that received a message or confirmed a delivery, or 0 if there was none.
    /// </summary>
    public long LastExchangeIndex;

    /// <summary>
    /// Applies a pause command. Only the holder of an active pause can extend or end it, so concurrent backups take turns.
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
    /// Records that the entry at <paramref name="index"/> receives a message or confirms a delivery. Returns false if delivery is
    /// paused.
    /// </summary>
    public bool TryExchange(long index, long nowMs)
    {
        if (nowMs < UntilMs)
            return false;
        LastExchangeIndex = index;
        return true;
    }
}
