using RaftQueue.Client;

namespace Orders;

public sealed class PaymentHandler : IJobHandler<Order>
{
    public Task HandleAsync(Order job, JobContext context, CancellationToken cancellationToken)
    {
        // Call the bank here. A job may run more than once, so pass job.PaymentId as its idempotency key.
        if (job.Amount > 1000)
            context.Outcome = JobOutcome.Dead("The card was declined.");
        else
            context.Then("parcels", job);
        return Task.CompletedTask;
    }
}
