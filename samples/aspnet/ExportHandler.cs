using RaftQueue.Client;

namespace Exports;

[JobOptions(Queue = "exports", MaxAttempts = 5, TimeoutSeconds = 600)]
public sealed record Export(int Customer);

public sealed record ExportResult(string File, int Rows);

/// <summary>A new handler is created for each job, so it can depend on scoped services such as a database context.</summary>
public sealed class ExportHandler(ILogger<ExportHandler> logger) : IJobHandler<Export, ExportResult>
{
    private const int Steps = 20;

    public async Task<ExportResult> HandleAsync(Export job, JobContext context, CancellationToken cancellationToken)
    {
        for (int step = 1; step <= Steps; step++)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(100), cancellationToken);
            context.Progress = JsonText.From(100 * step / Steps);
        }

        logger.LogInformation("Exported customer {Customer}, attempt {Attempt}", job.Customer, context.Attempt);
        return new ExportResult($"customer-{job.Customer}.csv", Rows: 1234);
    }
}
