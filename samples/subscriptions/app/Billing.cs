using System.ComponentModel.DataAnnotations;
using RaftQueue.Client;
using RaftQueue.Client.Models;

namespace Subscriptions;

public sealed record SignUp([Required] string TimeZone);

public sealed record Subscription(DateTimeOffset? NextCharge, DateTimeOffset? EndsAt);

/// <summary>A subscription is a monthly schedule, which needs no table of its own.</summary>
public static class Billing
{
    public static string ScheduleOf(int customer) => $"billing:{customer}";

    /// <summary>Charges the customer now, and on this day of every month: 31 January, 28 February, 31 March.</summary>
    public static async Task<IResult> SignUpAsync(int customer, SignUp signUp, IRaftQueueClient jobs, TimeProvider clock)
    {
        var monthly = new NewSchedule("billing")
        {
            Job = NewJob.Of(new Charge(customer)) with { Tags = [Customers.KeyOf(customer)], Group = Customers.KeyOf(customer) },
            EveryMonths = 1,
            StartAt = clock.GetUtcNow(),
            TimeZone = signUp.TimeZone,
            Condition = ScheduleCondition.IfAbsent,
        };
        try
        {
            ScheduleInfo created = await jobs.PutScheduleAsync(ScheduleOf(customer), monthly);
            return Results.Created($"/customers/{customer}/subscription", Describe(created));
        }
        catch (RaftQueueException exception) when (exception.Code == "version_mismatch")
        {
            // A repeated request must neither move the billing day nor undo a cancellation.
            return await GetAsync(customer, jobs);
        }
    }

    public static async Task<IResult> GetAsync(int customer, IRaftQueueClient jobs) =>
        await jobs.GetScheduleAsync(ScheduleOf(customer)) is { } schedule ? Results.Ok(Describe(schedule)) : Results.NotFound();

    /// <summary>Ends the subscription at the end of the period that the customer has paid for.</summary>
    public static async Task<IResult> CancelAsync(int customer, IRaftQueueClient jobs)
    {
        if (await jobs.GetScheduleAsync(ScheduleOf(customer)) is not { } schedule)
            return Results.NotFound();

        // The end is exclusive, so the next charge does not happen. The put fails if the schedule has been deleted meanwhile.
        if (schedule.NextRuns is [var nextCharge, ..])
            schedule = await jobs.PutScheduleAsync(schedule.Name, schedule.ToNewSchedule() with { EndAt = nextCharge });
        return Results.Ok(Describe(schedule));
    }

    private static Subscription Describe(ScheduleInfo schedule) =>
        new(schedule.NextRuns is [var nextCharge, ..] ? nextCharge : null, schedule.EndAt);
}
