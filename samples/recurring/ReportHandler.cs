using RaftQueue.Client;

namespace Recurring;

[JobOptions(Queue = "sales-reports")]
public sealed record Report(string Name);

public sealed class ReportHandler : IJobHandler<Report>
{
    public Task HandleAsync(Report job, JobContext context, CancellationToken cancellationToken)
    {
        // A job can run late or be retried, so the period comes from the occurrence and not from the clock.
        Console.WriteLine($"Process {Environment.ProcessId} writes the {job.Name} report for {context.Job.ScheduledFor:T}.");
        return Task.CompletedTask;
    }
}
