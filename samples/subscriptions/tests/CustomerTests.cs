using System.Net;
using System.Text.Json;
using RaftQueue.Client;
using Xunit;

namespace Subscriptions.Tests;

public sealed class CustomerTests : ServiceTest
{
    [Fact]
    public async Task EachCustomerReceivesOneWebhookPerSecond()
    {
        await SignUpAsync(1);
        await SignUpAsync(2);
        await StartExportAsync(1);
        await Queue.RunDueJobsAsync();
        Assert.Equal([1, 2], Delivered.Select(webhook => webhook.Customer).Order());
        await RunAfterAsync(TimeSpan.FromSeconds(2));
        Assert.Equal([1, 1, 2], Delivered.Select(webhook => webhook.Customer).Order());
    }

    [Fact]
    public async Task AFailingWebhookDelaysOnlyTheLaterOnesOfItsCustomer()
    {
        Fails = webhook => webhook is { Customer: 1, Event: "invoice.paid" };
        await SignUpAsync(1);
        await Queue.RunDueJobsAsync();
        await StartExportAsync(1);
        await StartExportAsync(2);
        await RunAfterAsync(TimeSpan.FromSeconds(2));
        Assert.Equal(2, Assert.Single(Delivered).Customer);

        Fails = _ => false;
        await RunAfterAsync(TimeSpan.FromMinutes(1));
        await RunAfterAsync(TimeSpan.FromSeconds(2));
        Assert.Equal(
            ["invoice.paid", "export.ready"],
            Delivered.Skip(1).Select(webhook => webhook.Event),
            StringComparer.Ordinal
        );
    }

    [Fact]
    public async Task AWebhookToARemovedEndpointIsNotRetried()
    {
        Fails = _ => true;
        FailureStatus = HttpStatusCode.Gone;
        await SignUpAsync(1);
        await Queue.RunDueJobsAsync();
        Assert.Equal(JobState.Dead, Queue.Jobs.Single(job => job.Queue == "webhooks").State);
    }

    [Fact]
    public async Task AWebhookOfThePreviousDeploymentIsStillDelivered()
    {
        JsonElement stored = JsonElement.Parse("""{"customer":1,"event":"invoice.paid","subject":"1-2029"}""");
        await Queue.Client.EnqueueAsync("webhooks", stored, new() { Type = "webhook" });
        await Queue.RunDueJobsAsync();
        Assert.Equal([new Webhook(1, "invoice.paid", "1-2029", ApiVersion: 1)], Delivered);
    }

    [Fact]
    public async Task AnExportThatCannotStartWithinAnHourExpires()
    {
        string url = await StartExportAsync(1);
        await RunAfterAsync(TimeSpan.FromMinutes(61));
        Assert.Equal(new("Dead", File: null), await Http.GetFromJsonAsync<ExportStatus>(url));
    }

    [Fact]
    public async Task AnExportHasOneStatusUrlForItsCustomer()
    {
        string url = await StartExportAsync(1);
        Assert.Equal(url, await StartExportAsync(1));
        Assert.Equal(new("Ready", File: null), await Http.GetFromJsonAsync<ExportStatus>(url));
        await Queue.RunDueJobsAsync();
        Assert.Equal(new("Succeeded", "invoices-1.csv"), await Http.GetFromJsonAsync<ExportStatus>(url));

        string ofAnotherCustomer = url.Replace("/customers/1/", "/customers/2/", StringComparison.Ordinal);
        Assert.Equal(HttpStatusCode.NotFound, (await Http.GetAsync(ofAnotherCustomer)).StatusCode);
    }

    [Fact]
    public async Task CancellingEverythingSparesOtherCustomers()
    {
        // Customer 1 has a webhook in its backoff, a waiting charge and a waiting export.
        Fails = _ => true;
        await SignUpAsync(1);
        await Queue.RunDueJobsAsync();
        Clock.Advance(TimeSpan.FromDays(30));
        await StartExportAsync(1);
        await StartExportAsync(2);

        await Http.DeleteAsync("/customers/1");
        Fails = _ => false;
        await Queue.RunDueJobsAsync();
        Assert.Equal(
            ["webhooks", "billing", "exports"],
            Queue.Jobs.Where(job => job.State == JobState.Cancelled).Select(job => job.Queue),
            StringComparer.Ordinal
        );

        await RunAfterAsync(TimeSpan.FromDays(365));
        Assert.Equal(["1-20300131-080000"], Invoices);
        Assert.Equal(2, Assert.Single(Delivered).Customer);
    }

    private async Task<string> StartExportAsync(int customer)
    {
        using HttpResponseMessage response = await Http.PostAsync($"/customers/{customer}/exports", content: null);
        return response.EnsureSuccessStatusCode().Headers.Location!.OriginalString;
    }
}
