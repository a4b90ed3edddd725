namespace Subscriptions;

/// <summary>Logs the calls that a real service would send to its bank and to its customers' servers.</summary>
public sealed class Demo(ILogger<Demo> logger) : IBank, IWebhookSender
{
    public Task ChargeAsync(int customer, string idempotencyKey, CancellationToken cancellationToken)
    {
        logger.LogInformation("Charged customer {Customer} for invoice {Invoice}", customer, idempotencyKey);
        return Task.CompletedTask;
    }

    public Task SendAsync(Webhook webhook, CancellationToken cancellationToken)
    {
        logger.LogInformation("Sent {Event} to customer {Customer}: {Subject}", webhook.Event, webhook.Customer, webhook.Subject);
        return Task.CompletedTask;
    }
}
