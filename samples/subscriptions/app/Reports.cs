using RaftQueue.Client;

namespace Subscriptions;

[JobOptions(Queue = "reports")]
public sealed record RevenueReport;

public sealed class RevenueReportHandler : IJobHandler<RevenueReport, string>
{
    /// <summary>Returns the name of the file into which a real service would write the report.</summary>
    public Task<string> HandleAsync(RevenueReport job, JobContext context, CancellationToken cancellationToken) =>
        Task.FromResult($"revenue-{context.Job.ScheduledFor:yyyy-MM-dd}.csv");
}
