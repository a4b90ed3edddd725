using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>
/// The pause of message delivery between shards, which lets a backup capture a consistent state across all shards.
/// </summary>
public sealed partial class JobModel
{
    private (ulong Holder, long UntilMs) _deliveryPause;

    /// <summary>Whether messages from other shards, and confirmations of messages to them, are currently rejected.</summary>
    public bool IsDeliveryPaused => Now < _deliveryPause.UntilMs;

    /// <summary>
    /// Starts, extends or, with a duration of 0, ends a backup's pause of the messages between shards. The call is rejected if
    /// another backup's pause is in effect.
    /// </summary>
    public string PauseDelivery(ulong holder, long durationMs)
    {
        if (IsDeliveryPaused && holder != _deliveryPause.Holder)
            return Head(ResultCode.DeliveryPaused);
        _deliveryPause = (holder, Now + durationMs);
        return Head(ResultCode.Ok);
    }
}
