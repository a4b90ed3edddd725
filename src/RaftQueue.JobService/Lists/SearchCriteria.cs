using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.JobService;

/// <summary>An encoded <see cref="JobFilter"/>, and the caller's <see cref="QueuePatterns"/> that restrict it.</summary>
internal sealed record SearchCriteria(byte[] Filter, byte[] AllowedQueues)
{
    public string CacheKey => $"{Convert.ToBase64String(Filter)} {Convert.ToBase64String(AllowedQueues)}";

    public JobFilter Decode()
    {
        Invariant.That(JobFilter.TryRead(Filter, out JobFilter filter), "a locally encoded filter can be read");
        return filter with { AllowedQueues = QueuePatterns.IsAll(AllowedQueues) ? default : AllowedQueues };
    }
}
