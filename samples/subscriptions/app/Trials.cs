using System.ComponentModel.DataAnnotations;
using RaftQueue.Client;

namespace Subscriptions;

[JobOptions(Queue = "trials")]
public sealed record Trial(int Customer, string TimeZone);

/// <summary>The bank's reference to a card, without the card's number.</summary>
public sealed record Card([Required] string Token);

public interface IMailer
{
    Task SendAsync(int customer, string template, CancellationToken cancellationToken);
}

public static class Trials
{
    public static async Task<IResult> StartAsync(int customer, SignUp signUp, IRaftQueueClient jobs)
    {
        // The cluster would reject an unknown zone only when the trial ends.
        if (!TimeZoneInfo.TryFindSystemTimeZoneById(signUp.TimeZone, out _))
            return Results.Problem("The time zone is unknown.", statusCode: 400);

        string key = Customers.KeyOf(customer);
        await jobs.EnqueueAsync(new Trial(customer, signUp.TimeZone), new() { Unique = new(key), Tags = [key] });
        return Results.Accepted();
    }

    public static async Task<IResult> AddCardAsync(int customer, Card card, IJobMessageSender messages)
    {
        await messages.SendByUniqueKeyAsync("trials", Customers.KeyOf(customer), "card", card, key: card.Token);
        return Results.Accepted();
    }
}

public sealed class TrialHandler(IMailer mailer, IBank bank, TimeProvider clock) : IJobHandler<Trial>
{
    public async Task HandleAsync(Trial job, JobContext context, CancellationToken cancellationToken)
    {
        Task MailAsync(string template) =>
            context.StepAsync($"mail {template}", () => mailer.SendAsync(job.Customer, template, cancellationToken));

        await MailAsync("welcome");
        await context.SleepAsync("trial", TimeSpan.FromDays(14));
        await MailAsync("trial-ended");

        if (await context.ReceiveAsync<Card>("first card", "card", TimeSpan.FromDays(7)) is not { } card)
        {
            await MailAsync("goodbye");
            return;
        }

        try
        {
            var options = new StepOptions { MaxAttempts = 3, Timeout = TimeSpan.FromSeconds(30) };
            await context.StepAsync("save card", token => bank.SaveCardAsync(job.Customer, card.Payload, token), options);
        }
        catch (StepException)
        {
            await MailAsync("card-failed");
            throw;
        }

        // A step that returns Task stores no result, and the endpoint's response is not needed here.
        Task SubscribeAsync() => Billing.SignUpAsync(job.Customer, new SignUp(job.TimeZone), context.Client, clock);
        await context.StepAsync("subscribe", SubscribeAsync);
    }
}
