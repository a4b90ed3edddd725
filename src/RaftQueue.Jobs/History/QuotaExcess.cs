namespace RaftQueue.Jobs;

/// <summary>
/// How much history a quota should lose. It is computed once per plan: if it grew after another shard had listed its candidates,
/// a small queue would lose the difference.
/// </summary>
public readonly record struct QuotaExcess(Quota Quota, long Bytes);
