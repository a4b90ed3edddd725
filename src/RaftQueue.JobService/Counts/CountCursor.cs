using System.Globalization;
using RaftQueue.Jobs;

namespace RaftQueue.JobService;

/// <summary>
/// The point at which a count continues. It refers only to the replicated state, so any node can continue the count.
/// </summary>
/// <param name="CountedAtMs">Jobs that were created or failed at or after this time are not counted.</param>
/// <param name="Shard">The index of the current shard among those that the count visits.</param>
/// <param name="From">The continuation of <see cref="JobStore.FindJobs"/> in that shard.</param>
/// <param name="After">The jobs of that shard up to this one have been counted.</param>
public readonly record struct CountCursor(long CountedAtMs, int Shard = 0, long From = 0, ListedJob After = default)
{
    /// <summary>Times and slots are stored in 48 bits.</summary>
    private const ulong MaxNumber = (1UL << 48) - 1;

    public override string ToString() =>
        string.Create(CultureInfo.InvariantCulture, $"{CountedAtMs}.{Shard}.{From}.{After.CreatedAtMs}.{After.Sequence}");

    public static CountCursor? Parse(string text, int shards)
    {
        string[] parts = text.Split('.');
        ulong[] numbers = new ulong[parts.Length];
        for (int i = 0; i < parts.Length; i++)
        {
            if (!ulong.TryParse(parts[i], NumberStyles.None, CultureInfo.InvariantCulture, out numbers[i]))
                return null;
        }

        ulong maxTime = (ulong)DateTimeOffset.MaxValue.ToUnixTimeMilliseconds();
        return
            numbers is [var countedAt, var shard, <= MaxNumber and var from, <= MaxNumber and var createdAt, var sequence]
            && countedAt <= maxTime
            && shard < (ulong)shards
            ? new CountCursor((long)countedAt, (int)shard, (long)from, new ListedJob((long)createdAt, sequence, 0))
            : null;
    }
}
