using System.Globalization;
using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.JobService;

/// <summary>
/// The position of a job in the oldest-first order across all shards. Its text form is a cursor that is valid on any node.
/// </summary>
public readonly record struct JobPosition(ShardId Shard, ListedJob Job)
{
    /// <summary>The position after all jobs.</summary>
    public static JobPosition End { get; } = new(new ShardId(ushort.MaxValue), new ListedJob(long.MaxValue, ulong.MaxValue, 0));

    /// <summary>
    /// Converts this position in a listing of all shards into the position from which to search one shard. Jobs are ordered by
    /// creation time, then shard, then sequence number. If <c>shard</c> is not this position's shard, the result therefore lies
    /// before or after all of that shard's jobs with the same creation time.
    /// </summary>
    public ListedJob In(ShardId shard) =>
        Job with
        {
            Sequence =
                shard == Shard ? Job.Sequence
                : shard.Value < Shard.Value ? ulong.MaxValue
                : 0,
        };

    internal int CompareTo(JobPosition other)
    {
        int byTime = Job.CreatedAtMs.CompareTo(other.Job.CreatedAtMs);
        if (byTime != 0)
            return byTime;
        int byShard = Shard.Value.CompareTo(other.Shard.Value);
        return byShard != 0 ? byShard : Job.Sequence.CompareTo(other.Job.Sequence);
    }

    public override string ToString() =>
        string.Create(CultureInfo.InvariantCulture, $"{Job.CreatedAtMs}.{Shard.Value}.{Job.Sequence}");

    public static bool TryParse(string text, out JobPosition position)
    {
        position = default;
        string[] parts = text.Split('.');
        if (
            parts.Length != 3
            || !long.TryParse(parts[0], NumberStyles.None, CultureInfo.InvariantCulture, out long createdAt)
            || !ushort.TryParse(parts[1], NumberStyles.None, CultureInfo.InvariantCulture, out ushort shard)
            || !ulong.TryParse(parts[2], NumberStyles.None, CultureInfo.InvariantCulture, out ulong sequence)
        )
        {
            return false;
        }

        position = new JobPosition(new ShardId(shard), new ListedJob(createdAt, sequence, 0));
        return true;
    }
}
