using System.Net;
using Xunit;

namespace Subscriptions.Tests;

public sealed class BillingTests : ServiceTest
{
    [Fact]
    public async Task EachCustomerIsBilledOnTheLocalDayAndTimeOfTheSignUp()
    {
        await SignUpAsync(1, "Europe/Berlin");
        await SignUpAsync(2, "Pacific/Honolulu");
        await RunAfterAsync(TimeSpan.FromDays(70));

        // Berlin's clocks change on 31 March, and Honolulu's 28 February at 22:00 is 1 March in UTC.
        string[] berlin = ["1-20300131-080000", "1-20300228-080000", "1-20300331-070000"];
        string[] honolulu = ["2-20300131-080000", "2-20300301-080000", "2-20300331-080000"];
        Assert.Equal([.. berlin, .. honolulu], Invoices.Order(StringComparer.Ordinal), StringComparer.Ordinal);
    }

    [Fact]
    public async Task ARepeatedSignUpChangesNothing()
    {
        Assert.Equal(HttpStatusCode.Created, (await SignUpAsync(1)).StatusCode);
        await RunAfterAsync(TimeSpan.FromDays(3));
        Assert.Equal(HttpStatusCode.OK, (await SignUpAsync(1, "Asia/Tokyo")).StatusCode);
        await RunAfterAsync(TimeSpan.FromDays(40));
        Assert.Equal(["1-20300131-080000", "1-20300228-080000"], Invoices);
    }

    [Fact]
    public async Task ACancelledSubscriptionEndsWithItsPeriod()
    {
        await SignUpAsync(1);
        await RunAfterAsync(TimeSpan.FromDays(40));
        var ending = new Subscription(NextCharge: null, EndsAt: new DateTimeOffset(2030, 3, 31, 7, 0, 0, TimeSpan.Zero));
        Assert.Equal(ending, await Http.DeleteFromJsonAsync<Subscription>("/customers/1/subscription"));

        // Neither a repeated cancellation nor a late copy of the sign-up changes that.
        Assert.Equal(ending, await Http.DeleteFromJsonAsync<Subscription>("/customers/1/subscription"));
        await SignUpAsync(1);
        await RunAfterAsync(TimeSpan.FromDays(365));
        Assert.Equal(["1-20300131-080000", "1-20300228-080000"], Invoices);
    }

    [Fact]
    public async Task ALateRevenueReportIsNamedAfterItsOccurrence()
    {
        // It is now 03:00 in Berlin on 2 February, so the last occurrence was on the day before.
        await RunAfterAsync(TimeSpan.FromHours(42));
        Assert.Equal("revenue-2030-02-01.csv", Assert.Single(Queue.Jobs).Result?.To<string>());
    }

    [Fact]
    public async Task AMissingOrUnknownTimeZoneIsRejected()
    {
        Assert.Equal(HttpStatusCode.BadRequest, (await SignUpAsync(1, timeZone: null)).StatusCode);
        Assert.Equal(HttpStatusCode.BadRequest, (await SignUpAsync(1, "Europe/Atlantis")).StatusCode);
        Assert.Equal(HttpStatusCode.NotFound, (await Http.GetAsync("/customers/1/subscription")).StatusCode);
    }
}
