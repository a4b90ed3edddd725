using RaftQueue.Client;

namespace Subscriptions;

[JobOptions(Queue = "exports", MaxAttempts = 5, KeepSeconds = 86_400)]
public sealed record Export(int Customer);

public sealed record ExportStatus(string State, string? File);

public static class Exports
{
    /// <summary>The queue's <c>UniqueBy</c> makes a repeated request return the unfinished export.</summary>
    public static async Task<IResult> StartAsync(int customer, IRaftQueueClient jobs)
    {
        var options = new EnqueueOptions { Tags = [Customers.KeyOf(customer)], ExpireAfter = TimeSpan.FromHours(1) };
        EnqueuedJob job = await jobs.EnqueueAsync(new Export(customer), options);
        return Results.Accepted($"/customers/{customer}/exports/{job.Id}");
    }

    /// <summary>Ids can be guessed, so the job must be an export of this customer.</summary>
    public static async Task<IResult> GetAsync(int customer, string id, IRaftQueueClient jobs) =>
        await jobs.GetJobAsync(id) is { Queue: "exports" } job
        && job.Tags.Contains(Customers.KeyOf(customer), StringComparer.Ordinal)
            ? Results.Ok(new ExportStatus(job.State.ToString(), job.Result?.To<string>()))
            : Results.NotFound();
}

public sealed class ExportHandler : IJobHandler<Export, string>
{
    public Task<string> HandleAsync(Export job, JobContext context, CancellationToken cancellationToken)
    {
        // Write the customer's invoices to this file.
        string file = $"invoices-{job.Customer}.csv";
        context.Notify(new Webhook(job.Customer, "export.ready", file));
        return Task.FromResult(file);
    }
}
