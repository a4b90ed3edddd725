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

    /// <summary>
    /// If a message from another shard with this idempotency key has already taken effect, returns its recorded result. Otherwise
    /// returns null.
    /// </summary>
    public string? ReplayMessage(Int128 key)
    {
        Last = new ModelEffect { Replayed = _receipts.TryGetValue(key, out string? replay) };
        return replay;
    }

    /// <summary>
    /// Returns the result of a message from another shard, and stores it if the message succeeded, so that a repeat gets the same
    /// result. Unlike the real store, the model keeps these results forever.
    /// </summary>
    public string KeepReceipt(Int128 key, string result)
    {
        ArgumentNullException.ThrowIfNull(result);
        string accepted = Head(ResultCode.Ok);
        if (result.StartsWith(accepted, StringComparison.Ordinal))
            _receipts.Add(key, ResultText.Head(ResultCode.Ok, true, Index) + result[accepted.Length..]);
        return result;
    }
}
