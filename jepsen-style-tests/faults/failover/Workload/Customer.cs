using RaftQueue.Client;

namespace RaftQueue.Failover;

/// <summary>Performs one activity through the application's producer, and records what the calls confirmed.</summary>
/// <param name="name">The customer's name, which is also the name of its group.</param>
/// <param name="operatorClient">The client of the operator, who is not part of the application.</param>
internal sealed class Customer(
    string name,
    Activity activity,
    ProducerProcess producer,
    RaftQueueClient operatorClient,
    CallerLog log,
    CancellationToken cancellationToken
)
{
    public const int OrderMessages = 2;
    public const int SlowSupplierMs = 500;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);

    private readonly string _queue = Activity.NameOf(activity.Kind);
    private int _position;

    /// <summary>Performs at least one round, and starts more until <c>faults</c> has completed.</summary>
    public async Task RunAsync(Task faults)
    {
        do
        {
            await RoundAsync();
            await Task.WhenAny(faults, Task.Delay(1_000 + (30 * activity.Jobs), cancellationToken));
        } while (!faults.IsCompleted);
    }

    private Task RoundAsync() =>
        activity.Kind switch
        {
            ActivityKind.Reminders => EachAsync(RemindAsync),
            ActivityKind.Exports => ExportAsync(),
            ActivityKind.Bookings => BookAsync(),
            ActivityKind.Changes => ChangeAsync(),
            ActivityKind.Orders => EachAsync(OrderAsync),
            ActivityKind.Mails => EachAsync(MailAsync),
            ActivityKind.Imports => EachAsync(ImportAsync),
            ActivityKind.Mailings => EachAsync(SendMailingAsync),
            ActivityKind.Purchases => EachAsync(PurchaseAsync),
            ActivityKind.Versions => SaveAsync(),
            _ => EachAsync(RepairAsync),
        };

    private Task EachAsync(Func<Script, int, Task> perform) =>
        Task.WhenAll(Enumerable.Range(0, activity.Jobs).Select(index => perform(NextScript(), index)));

    private Script NextScript() => new($"{name}/{++_position}") { Padding = new string('x', activity.PaddingBytes) };

    private async Task RemindAsync(Script script, int index) =>
        await AwaitAsync(await EnqueueAsync(_queue, [script], delayMs: 2_000 * (index + 1) / activity.Jobs));

    private async Task ExportAsync()
    {
        // The first requests arrive while the export runs, and the last ones after it has freed its key.
        Script script = NextScript() with { Reports = 1, WorkMs = 200 };
        await Task.WhenAll(
            Enumerable
                .Range(0, activity.Jobs)
                .Select(async index =>
                {
                    await Task.Delay(index / 2 * 100, cancellationToken);
                    await AwaitAsync(await EnqueueAsync(_queue, [script]));
                })
        );
    }

    private async Task BookAsync()
    {
        string last = "";
        for (int index = 0; index < activity.Jobs; index++)
        {
            Script script = NextScript() with { Failures = _position % 7 == 0 ? 1 : 0, Reports = 1, WorkMs = 30 };
            last = await EnqueueAsync(_queue, [script], name);
        }

        await AwaitAsync(last);
    }

    private async Task SaveAsync()
    {
        // Each round has its own document, so that no later round hides a lost last version.
        string document = $"{name}/document-{_position}";
        string last = "";
        for (int index = 0; index < activity.Jobs; index++)
        {
            // The last version and every third before it meet a running job. The others usually replace a waiting one.
            if (index > 0 && (activity.Jobs - index) % 3 == 1)
                await AwaitAsync(last, "leased");
            Script script = NextScript() with { Failures = _position % 5 == 0 ? 1 : 0, Reports = 1, WorkMs = 600 };
            last = await EnqueueAsync(_queue, [script], replaces: document);
        }

        await AwaitAsync(last);
    }

    private async Task ChangeAsync()
    {
        Script Change()
        {
            Script script = NextScript();
            return script with { Failures = _position % 53 == 0 ? 1 : 0, Then = FollowUpOf(script, Queues.Audit, name) };
        }

        await AwaitAsync(await EnqueueAsync(_queue, [.. Enumerable.Range(0, activity.Jobs).Select(_ => Change())], name));
    }

    private async Task OrderAsync(Script script, int index)
    {
        Script order = script with { Steps = OrderMessages + 1, Then = FollowUpOf(script, Queues.Receipts, group: null) };
        string id = await EnqueueAsync(_queue, [order]);
        for (int payment = 1; payment <= OrderMessages; payment++)
        {
            // The first order's messages arrive before its handler waits for them. The sender repeats each, as a webhook may.
            await Task.Delay(300 * index, cancellationToken);
            await Task.WhenAll(producer.SendAsync(id, payment), producer.SendAsync(id, payment));
        }

        await AwaitAsync(id);
    }

    private async Task MailAsync(Script script, int index) =>
        await AwaitAsync(
            await EnqueueAsync(index % 2 == 0 ? _queue : Queues.Invoices, [script with { Reports = 1, WorkMs = 100 }])
        );

    private async Task ImportAsync(Script script, int index) =>
        await AwaitAsync(await EnqueueAsync(_queue, [script with { Reports = 8, WorkMs = Queues.LeaseMs / 7 }]));

    private async Task SendMailingAsync(Script script, int index) =>
        await AwaitAsync(await EnqueueAsync(_queue, [script with { Mails = 60, WorkMs = 50 }]));

    private async Task PurchaseAsync(Script script, int index) =>
        await AwaitAsync(await EnqueueAsync(_queue, [script with { WorkMs = SlowSupplierMs }]));

    private async Task RepairAsync(Script script, int index)
    {
        bool dies = index % 2 == 0;
        string id = await EnqueueAsync(_queue, [script with { IsInvalid = dies }], delayMs: dies ? 0 : 3_600_000);
        if (dies)
            await AwaitAsync(id, "dead");
        long editedAtMs = CallerLog.WallClockMs;
        var change = new JobChange { Payload = JsonText.From(script with { Revision = 1 }), Delay = dies ? null : TimeSpan.Zero };
        log.Edits[id] = new Edit(Revision: 1, editedAtMs);
        await operatorClient.ChangeAsync(id, change, cancellationToken);
        if (dies)
            await operatorClient.RetryAsync(id, cancellationToken);
        await AwaitAsync(id);
    }

    private static Script.FollowUp FollowUpOf(Script parent, string queue, string? group) =>
        new(queue, group, new Script($"{queue} of {parent.Name}") { Padding = parent.Padding });

    /// <summary>Returns the id of the last job.</summary>
    private async Task<string> EnqueueAsync(
        string queue,
        Script[] scripts,
        string? group = null,
        int delayMs = 0,
        string? replaces = null
    )
    {
        long sentAtMs = CallerLog.WallClockMs;
        string type = activity.Kind switch
        {
            ActivityKind.Changes => "change",
            ActivityKind.Purchases => "purchase",
            _ => "task",
        };
        string[] ids = await producer.EnqueueAsync(queue, type, scripts, group, delayMs, replaces);
        long confirmedAtMs = CallerLog.WallClockMs;
        foreach ((string id, Script script) in ids.Zip(scripts))
            log.Jobs.Enqueue(new ConfirmedJob(id, queue, group, script, sentAtMs, sentAtMs + delayMs, confirmedAtMs, replaces));
        return ids[^1];
    }

    /// <summary>Reads the job until it has the state or does not exist, which the checkers then report.</summary>
    private async Task AwaitAsync(string id, string state = "succeeded")
    {
        while (true)
        {
            await Task.Delay(PollInterval, cancellationToken);
            JobView? job = await producer.GetAsync(id);
            log.Reads.Enqueue(new JobRead(id, job, CallerLog.WallClockMs));
            if (job is null || job.State == state || job.State == "succeeded")
                return;
        }
    }
}
