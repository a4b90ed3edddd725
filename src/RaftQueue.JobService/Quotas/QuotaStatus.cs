using RaftQueue.Jobs;

namespace RaftQueue.JobService;

/// <summary>A quota and its usage in all shards.</summary>
public sealed record QuotaStatus(Quota Quota, QuotaUsage Used);
