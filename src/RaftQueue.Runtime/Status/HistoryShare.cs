using System.Globalization;
using RaftQueue.Jobs;

namespace RaftQueue.Runtime;

/// <summary>Describes the finished jobs in a full state or quota, which a user who sees empty queues would not expect.</summary>
public static class HistoryShare
{
    /// <summary>Returns the text to add to an error, or null unless the work was rejected for lack of bytes.</summary>
    public static string? Describe(Node node, byte[] queue, in CommandOutcome outcome) =>
        outcome.Code switch
        {
            ResultCode.StateFull => OfState(node.StoreOf(outcome.Shard)),
            ResultCode.ByteQuotaExceeded => OfFullestQuota(node, node.QuotasOf(outcome.Shard).Matching(queue)),
            _ => null,
        };

    private static string OfState(JobStore store)
    {
        string history = Text(store.HistoryBytes, store.Size.UsedBytes, "the shard's state");
        (long dead, long cancelled) = store.UnsuccessfulJobs;
        if (dead + cancelled == 0)
            return history;
        string counts = string.Create(CultureInfo.InvariantCulture, $"{dead:N0} dead and {cancelled:N0} cancelled jobs");
        return $"{history} The shard also stores {counts}, which are not removed early. "
            + "Delete them with 'raftqueue jobs delete QUEUE --state dead --state cancelled'.";
    }

    private static string? OfFullestQuota(Node node, QuotaRow[] rows)
    {
        QuotaTable[] tables = [.. node.Shards.Select(node.QuotasOf)];
        // The quota may have been deleted since the rejection.
        if (rows.MinBy(row => row.Quota.MaxBytes - QuotaTable.Sum(tables, row.Quota.Pattern).Bytes) is not { } fullest)
            return null;
        string pattern = fullest.Quota.Pattern;
        long historyBytes = tables.Sum(table => table.Find(pattern)?.HistoryBytes ?? 0);
        return Text(historyBytes, QuotaTable.Sum(tables, pattern).Bytes, $"the usage of the quota {pattern}");
    }

    private static string Text(long historyBytes, long usedBytes, string whole)
    {
        (double mebibytes, long percent) = (historyBytes / (double)(1 << 20), 100 * historyBytes / Math.Max(1, usedBytes));
        string share = string.Create(CultureInfo.InvariantCulture, $"{mebibytes:0.0} MiB ({percent}%)");
        return $"The history of succeeded jobs takes {share} of {whole}."
            + (historyBytes > 0 ? " Those without keepMs make room once they are a minute old." : "");
    }
}
