using RaftQueue.Client;

namespace Orders;

public sealed class ParcelHandler : IJobHandler<Order>
{
    public Task HandleAsync(Order job, JobContext context, CancellationToken cancellationToken)
    {
        // The carrier collects a parcel an hour after it was packed.
        context.Then("shipments", job, new() { Delay = TimeSpan.FromHours(1) });
        return Task.CompletedTask;
    }
}
