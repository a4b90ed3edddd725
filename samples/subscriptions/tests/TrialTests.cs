using System.Net;
using RaftQueue.Client;
using Xunit;

namespace Subscriptions.Tests;

public sealed class TrialTests : ServiceTest
{
    [Fact]
    public async Task AnEarlyCardIsChargedWhenTheTrialEnds()
    {
        await StartTrialAsync(1);
        await AddCardAsync(1);
        await RunAfterAsync(TimeSpan.FromDays(13));
        Assert.Empty(Invoices);

        await RunAfterAsync(TimeSpan.FromDays(1));
        Assert.Equal(["welcome", "trial-ended"], Mails);
        Assert.Equal(["1-20300214-080000"], Invoices);
    }

    [Fact]
    public async Task ACardEndsTheWaitOfARepeatedlyStartedTrial()
    {
        await StartTrialAsync(1);
        await StartTrialAsync(1);
        await RunAfterAsync(TimeSpan.FromDays(14));
        await AddCardAsync(1);
        await Queue.RunDueJobsAsync();
        Assert.Equal(["welcome", "trial-ended"], Mails);
        Assert.Single(Invoices);
    }

    [Fact]
    public async Task ATrialWithoutACardEndsAfterAnotherWeek()
    {
        await StartTrialAsync(1);
        await RunAfterAsync(TimeSpan.FromDays(14));
        await RunAfterAsync(TimeSpan.FromDays(7));
        Assert.Equal(["welcome", "trial-ended", "goodbye"], Mails);
        Assert.Equal(HttpStatusCode.Conflict, (await AddCardAsync(1)).StatusCode);
        Assert.Empty(Invoices);
    }

    [Fact]
    public async Task TheCustomerIsNotifiedWhenTheCardHasFailedThreeTimes()
    {
        RejectsCards = true;
        await StartTrialAsync(1);
        await AddCardAsync(1);
        await RunAfterAsync(TimeSpan.FromDays(14));
        await RunAfterAsync(TimeSpan.FromMinutes(1));
        Assert.Equal(["welcome", "trial-ended"], Mails);

        await RunAfterAsync(TimeSpan.FromMinutes(1));
        Assert.Equal(["welcome", "trial-ended", "card-failed"], Mails);
        Assert.Equal(JobState.Dead, Queue.Jobs.Single(job => job.Queue == "trials").State);
        Assert.Empty(Invoices);
    }

    [Fact]
    public async Task AnUnknownTimeZoneStartsNoTrial()
    {
        Assert.Equal(HttpStatusCode.BadRequest, (await StartTrialAsync(1, "Europe/Atlantis")).StatusCode);
        Assert.Equal(HttpStatusCode.NotFound, (await AddCardAsync(1)).StatusCode);
    }

    private async Task<HttpResponseMessage> StartTrialAsync(int customer, string timeZone = "Europe/Berlin")
    {
        HttpResponseMessage response = await Http.PutAsJsonAsync($"/customers/{customer}/trial", new { timeZone });
        await Queue.RunDueJobsAsync();
        return response;
    }

    private Task<HttpResponseMessage> AddCardAsync(int customer) =>
        Http.PutAsJsonAsync($"/customers/{customer}/trial/card", new Card("card-1"));
}
