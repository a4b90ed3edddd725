using RaftQueue.Primitives;

namespace RaftQueue.JobService;

/// <summary>A page of a job listing.</summary>
/// <param name="Parts">
/// The jobs, in parts that each come from one shard and are encoded as consecutive <see cref="Jobs.Views.JobView"/> values.
/// </param>
/// <param name="Next">The position after which the next page starts, or null on the last page.</param>
/// <param name="Progress">If the page is empty because a scan is incomplete, the fraction that is done, from 0 to 1.</param>
public sealed record JobPage(
    IReadOnlyList<(ShardId Shard, ReadOnlyMemory<byte> Jobs)> Parts,
    JobPosition? Next,
    double? Progress = null
);
