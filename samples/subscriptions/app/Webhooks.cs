using System.Net;
using RaftQueue.Client;

namespace Subscriptions;

[JobType("webhook")]
[JobOptions(Queue = "webhooks")]
public sealed record Webhook(int Customer, string Event, string Subject, int ApiVersion = 1);

public interface IWebhookSender
{
    Task SendAsync(Webhook webhook, CancellationToken cancellationToken);
}

public static class Webhooks
{
    /// <summary>Enqueues a webhook if and when the running job succeeds.</summary>
    public static void Notify(this JobContext context, Webhook webhook)
    {
        string customer = Customers.KeyOf(webhook.Customer);

        // The group keeps a customer's webhooks in order, even during retries. The limit matches the pattern "webhooks:*".
        context.Then(
            webhook,
            new()
            {
                Group = customer,
                Limits = [$"webhooks:{customer}"],
                Tags = [customer],
            }
        );
    }
}

public sealed class WebhookHandler(IWebhookSender sender) : IJobHandler<Webhook>
{
    public async Task HandleAsync(Webhook job, JobContext context, CancellationToken cancellationToken)
    {
        try
        {
            await sender.SendAsync(job, cancellationToken);
        }
        catch (HttpRequestException error) when (error.StatusCode == HttpStatusCode.Gone)
        {
            throw new PermanentFailureException("The customer has removed the endpoint.");
        }
    }
}
