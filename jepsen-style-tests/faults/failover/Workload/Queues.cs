using RaftQueue.Client;
using RaftQueue.Client.Administration;

namespace RaftQueue.Failover;

/// <summary>The application's queues and their settings.</summary>
internal static class Queues
{
    public const string Audit = "audit";
    public const string Receipts = "receipts";
    public const string Invoices = "invoices";
    public const int MailConcurrency = 2;

    /// <summary>The workers' lease duration, which some faults exceed.</summary>
    public const int LeaseMs = 3_000;

    private const string MailLimit = "smtp";

    public static IReadOnlyList<string> All { get; } =
    [.. Enum.GetValues<ActivityKind>().Select(Activity.NameOf), Audit, Receipts, Invoices];

    public static bool IsLimited(string queue) => queue == Invoices || queue == Activity.NameOf(ActivityKind.Mails);

    public static bool HasOrderedBatches(string queue) => queue == Activity.NameOf(ActivityKind.Changes);

    public static bool IsDeduplicated(string queue) => queue == Activity.NameOf(ActivityKind.Exports);

    public static async Task ConfigureAsync(RaftQueueAdministrationClient administration)
    {
        await administration.PutLimitAsync(MailLimit, new() { Concurrency = MailConcurrency });
        foreach (string queue in All)
        {
            var settings = new QueueSettings
            {
                UniqueBy = IsDeduplicated(queue) ? ["/name"] : null,
                Defaults = new()
                {
                    MaxAttempts = 100,
                    Retry = new() { Backoff = Backoff.Fixed, Base = TimeSpan.FromMilliseconds(100) },
                    Limits = IsLimited(queue) ? [MailLimit] : null,
                },
            };
            await administration.ChangeQueueAsync(queue, settings);
        }
    }
}
