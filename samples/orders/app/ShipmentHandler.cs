using RaftQueue.Client;

namespace Orders;

public sealed class ShipmentHandler : IJobHandler<Order>
{
    public Task HandleAsync(Order job, JobContext context, CancellationToken cancellationToken)
    {
        context.Outcome = JobOutcome.Done(JsonText.FromString($"tracking-{job.Id}"));
        return Task.CompletedTask;
    }
}
