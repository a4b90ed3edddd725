using RaftQueue.Client.Administration;

namespace Subscriptions;

public static class Customers
{
    /// <summary>Every job of a customer has this tag.</summary>
    public static string KeyOf(int customer) => $"customer:{customer}";

    /// <summary>Stops the billing immediately, and cancels the customer's unfinished jobs in all queues.</summary>
    public static async Task<IResult> CancelEverythingAsync(int customer, RaftQueueAdministrationClient administration)
    {
        // The schedule is deleted first, so that it cannot add a job after the cancellation.
        await administration.DeleteScheduleAsync(Billing.ScheduleOf(customer), condition: null);
        await administration.ChangeJobsAsync(new JobFilter { Tags = [KeyOf(customer)] }, BulkAction.Cancel);
        return Results.Accepted();
    }
}
