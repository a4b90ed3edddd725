using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>
/// Receipts: the stored results of messages from other shards. They ensure that a message takes effect exactly once, however late
/// it is repeated.
/// </summary>
public sealed partial class JobModel
{
    private readonly Dictionary<Int128, string> _receipts = [];

    /// <summary>Whether any message from another shard has taken effect.</summary>
    public bool HasReceipts => _receipts.Count > 0;

    /// <summary>Returns the result of a repeated message, or null if the message has not taken effect before.</summary>
    public string? ReplayMessage(Int128 key)
    {
        Last = new ModelEffect { Replayed = _receipts.TryGetValue(key, out string? replay) };
        return replay;
    }

    /// <summary>Records and returns the result of a new message. The model, unlike the store, never evicts a receipt.</summary>
    public string KeepReceipt(Int128 key, string result)
    {
        ArgumentNullException.ThrowIfNull(result);
        string accepted = Head(ResultCode.Ok);
        if (result.StartsWith(accepted, StringComparison.Ordinal))
            _receipts.Add(key, ResultText.Head(ResultCode.Ok, true, Index) + result[accepted.Length..]);
        return result;
    }
}
