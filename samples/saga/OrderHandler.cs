using RaftQueue.Client;

namespace Saga;

public sealed record Order(int Id, string Address);

public sealed class OrderHandler(Shop shop) : IJobHandler<Order>
{
    public async Task HandleAsync(Order job, JobContext context, CancellationToken cancellationToken)
    {
        var compensations = new Stack<Func<Task>>();
        try
        {
            // A step that fails may still have had its effect, so its compensation is registered first.
            compensations.Push(() => context.StepAsync("restock", () => shop.RestockAsync(job)));
            await context.StepAsync("reserve", () => shop.ReserveAsync(job));

            compensations.Push(() => context.StepAsync("refund", () => shop.RefundAsync(job)));
            await context.StepAsync("charge", () => shop.ChargeAsync(job));

            await context.SleepAsync("packing", TimeSpan.FromSeconds(2));
            await context.StepAsync("ship", () => shop.ShipAsync(job), new() { MaxAttempts = 5 });
        }
        catch (StepException) // Only a final error arrives here. The others are retried.
        {
            foreach (Func<Task> compensate in compensations)
                await compensate();
            throw;
        }
    }
}
