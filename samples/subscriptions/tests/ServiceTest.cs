using System.Net;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Mvc.Testing;
using Microsoft.AspNetCore.TestHost;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;
using RaftQueue.Testing;

namespace Subscriptions.Tests;

/// <summary>Starts the service for each test, with its own queue and clock, and acts as its bank, mailer and customers.</summary>
public abstract class ServiceTest : IBank, IMailer, IWebhookSender, IDisposable
{
    private readonly WebApplicationFactory<Program> _factory = new();

    protected ServiceTest()
    {
        WebApplicationFactory<Program> app = _factory.WithWebHostBuilder(host =>
            host.ConfigureLogging(logging => logging.ClearProviders())
                .ConfigureTestServices(services =>
                    services
                        .AddSingleton<TimeProvider>(Clock)
                        .AddSingleton<IBank>(this)
                        .AddSingleton<IMailer>(this)
                        .AddSingleton<IWebhookSender>(this)
                        .AddTestQueue()
                )
        );
        Http = app.CreateClient();
        Queue = app.Services.GetRequiredService<TestQueue>();
    }

    /// <summary>Starts at 09:00 on 31 January in Berlin, which is 22:00 on 30 January in Honolulu.</summary>
    protected FakeTimeProvider Clock { get; } = new(new DateTimeOffset(2030, 1, 31, 8, 0, 0, TimeSpan.Zero));

    protected HttpClient Http { get; }

    protected TestQueue Queue { get; }

    /// <summary>The charged invoices, each named after its customer and the start of its period in UTC.</summary>
    protected List<string> Invoices { get; } = [];

    protected List<Webhook> Delivered { get; } = [];

    protected List<string> Mails { get; } = [];

    protected bool RejectsCards { get; set; }

    /// <summary>Selects the webhooks that their receiver rejects.</summary>
    protected Predicate<Webhook> Fails { get; set; } = _ => false;

    protected HttpStatusCode FailureStatus { get; set; } = HttpStatusCode.ServiceUnavailable;

    public void Dispose()
    {
        _factory.Dispose();
        GC.SuppressFinalize(this);
    }

    public Task ChargeAsync(int customer, string idempotencyKey, CancellationToken cancellationToken)
    {
        Invoices.Add(idempotencyKey);
        return Task.CompletedTask;
    }

    public Task SaveCardAsync(int customer, Card card, CancellationToken cancellationToken) =>
        RejectsCards ? throw new HttpRequestException("The bank rejected the card.") : Task.CompletedTask;

    public Task SendAsync(int customer, string template, CancellationToken cancellationToken)
    {
        Mails.Add(template);
        return Task.CompletedTask;
    }

    public Task SendAsync(Webhook webhook, CancellationToken cancellationToken)
    {
        if (Fails(webhook))
            throw new HttpRequestException("The customer's server failed.", inner: null, FailureStatus);
        Delivered.Add(webhook);
        return Task.CompletedTask;
    }

    protected Task<HttpResponseMessage> SignUpAsync(int customer, string? timeZone = "Europe/Berlin") =>
        Http.PutAsJsonAsync($"/customers/{customer}/subscription", new { timeZone });

    protected Task<int> RunAfterAsync(TimeSpan time)
    {
        Clock.Advance(time);
        return Queue.RunDueJobsAsync();
    }
}
