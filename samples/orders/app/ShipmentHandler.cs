using RaftQueue.Client;

namespace Orders;

public sealed class ShipmentHandler : IJobHandler<Order, string>
{
    public Task<string> HandleAsync(Order job, JobContext context, CancellationToken cancellationToken) =>
        Task.FromResult($"tracking-{job.Id}");
}
