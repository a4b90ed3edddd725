using RaftQueue.Client;

namespace Subscriptions;

[JobOptions(Queue = "billing", Limits = ["bank"])]
public sealed record Charge(int Customer);

public interface IBank
{
    Task ChargeAsync(int customer, string idempotencyKey, CancellationToken cancellationToken);

    Task SaveCardAsync(int customer, Card card, CancellationToken cancellationToken);
}

public sealed class ChargeHandler(IBank bank) : IJobHandler<Charge>
{
    public async Task HandleAsync(Charge job, JobContext context, CancellationToken cancellationToken)
    {
        // The scheduled time identifies the period, so neither a retry nor a backfill charges it twice.
        DateTimeOffset period = context.Job.ScheduledFor ?? throw new PermanentFailureException("A charge needs a schedule.");
        string invoice = $"{job.Customer}-{period.UtcDateTime:yyyyMMdd-HHmmss}";
        await bank.ChargeAsync(job.Customer, idempotencyKey: invoice, cancellationToken);
        context.Notify(new Webhook(job.Customer, "invoice.paid", invoice));
    }
}
