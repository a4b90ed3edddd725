namespace Subscriptions;

/// <summary>Logs the calls that a real service would send to its bank, its mail server and its customers' servers.</summary>
public sealed class Demo(ILogger<Demo> logger) : IBank, IMailer, IWebhookSender
{
    public Task ChargeAsync(int customer, string idempotencyKey, CancellationToken cancellationToken)
    {
        logger.LogInformation("Charged customer {Customer} for invoice {Invoice}", customer, idempotencyKey);
        return Task.CompletedTask;
    }

    public Task SaveCardAsync(int customer, Card card, CancellationToken cancellationToken)
    {
        logger.LogInformation("Saved the card of customer {Customer}", customer);
        return Task.CompletedTask;
    }

    public Task SendAsync(int customer, string template, CancellationToken cancellationToken)
    {
        logger.LogInformation("Mailed {Template} to customer {Customer}", template, customer);
        return Task.CompletedTask;
    }

    public Task SendAsync(Webhook webhook, CancellationToken cancellationToken)
    {
        logger.LogInformation("Sent {Event} to customer {Customer}: {Subject}", webhook.Event, webhook.Customer, webhook.Subject);
        return Task.CompletedTask;
    }
}
