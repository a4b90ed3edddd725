using Microsoft.Extensions.Hosting;
using RaftQueue.Client;

internal sealed record Mail(string To);

internal sealed class MailHandler(IHostApplicationLifetime lifetime) : IJobHandler<Mail>
{
    // A host that is stopping waits for running jobs and reports their results.
    public Task HandleAsync(Mail job, JobContext context, CancellationToken cancellationToken)
    {
        Console.WriteLine($"Sent to {job.To}");
        lifetime.StopApplication();
        return Task.CompletedTask;
    }
}
