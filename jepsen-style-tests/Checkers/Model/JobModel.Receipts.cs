using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>
/// Receipts: the stored results of messages from other shards. They ensure that a message takes effect exactly once, however late
/// it is repeated.
/// </summary>
public sealed partial class JobModel
{
    private readonly Dictionary<Int128, string> _receipts = [];

    // The ranges of message keys, excluding both ends, whose delivery the sender is known to have confirmed.
    private readonly HashSet<(Int128 After, Int128 Before)> _confirmed = [];

    // The key of the message that is being applied, for which only a receipt is stored.
    private Int128? _receiptOnlyKey;

    /// <summary>Whether any message from another shard has arrived.</summary>
    public bool HasReceipts => _confirmed.Count > 0;

    /// <summary>
    /// Returns the response to a repeated message from another shard, or null if the message has not taken effect yet. Once the
    /// sender is known to have confirmed a message, its result is no longer available.
    /// </summary>
    /// <param name="key">The message's idempotency key.</param>
    /// <param name="previousKey">The key of the sender's previous unconfirmed message, or of number 0 if there is none.</param>
    public string? ReplayMessage(Int128 key, Int128 previousKey)
    {
        Last = new ModelEffect();
        if (IsConfirmed(key))
            return TryRespondFromKey((key, key), out string known, finishes: true) ? known : Head(ResultCode.WrongState);
        _confirmed.Add((previousKey, key));
        Last.Replayed = _receipts.TryGetValue(key, out string? replay);
        _receiptOnlyKey = replay is null ? key : null;
        return replay;
    }

    /// <summary>
    /// Returns the result of a message from another shard, and stores it if the message succeeded, so that a repeat gets the same
    /// result.
    /// </summary>
    public string KeepReceipt(Int128 key, string result)
    {
        ArgumentNullException.ThrowIfNull(result);
        _receiptOnlyKey = null;
        string accepted = Head(ResultCode.Ok);
        if (result.StartsWith(accepted, StringComparison.Ordinal))
            _receipts.Add(key, ResultText.Head(ResultCode.Ok, true, Index) + result[accepted.Length..]);
        return result;
    }

    private bool IsConfirmed(Int128 key) => _confirmed.Any(range => range.After < key && key < range.Before);
}
