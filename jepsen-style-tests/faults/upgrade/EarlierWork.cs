using RaftQueue.Client;
using RaftQueue.Client.Administration;
using RaftQueue.Client.Leases;

namespace RaftQueue.Upgrade;

/// <summary>A lease, a reservation, a dead letter and an external job that the previous release leaves unfinished.</summary>
internal sealed class EarlierWork(IReadOnlyList<Uri> servers, Checks checks) : IDisposable
{
    private const string Queue = "earlier";

    private readonly RaftQueueClient _client = new(
        new RaftQueueClientOptions { Servers = servers, Token = ReleaseNode.AdminToken }
    );
    private string _exportLease = "";
    private string _approval = "";
    private bool _isReserved;

    public async Task CreateAsync()
    {
        await _client.Administration.PutLimitAsync("earlier:*", new() { Concurrency = 1, Scope = LimitScope.Shard });
        await _client.Administration.PutQueueAsync(Queue, new QueueSettings { DeadLetterQueue = "letters" });
        await EnqueueAsync("letter");
        await _client.Leases.NackAsync(new Nack((await LeaseAsync())!.Lease!.Token!) { Dead = true });
        _approval = (await _client.EnqueueAsync("letters", NewJob.Of("approval") with { External = true })).Id;
        await EnqueueAsync("export", "earlier:customer");
        _exportLease = (await LeaseAsync())!.Lease!.Token!;
        await EnqueueAsync("sync", "earlier:customer", "earlier:erp");
        await EnqueueAsync("overtaker", "earlier:erp");
        await EnqueueAsync("later", "earlier:erp");
        await ExpectRunAsync("overtaker");
        // From version 4 on, no permit is reserved for a job that waits for an earlier one.
        _isReserved = (await _client.Administration.GetClusterAsync()).ClusterVersion < 4;
        if (!_isReserved)
            await ExpectRunAsync("later");
    }

    public async Task RenewReservationAsync() =>
        checks.That(
            _isReserved ? "the previous release's reservation still withholds its permit" : "the earlier lease keeps its permit",
            await LeaseAsync(waitSeconds: 2) is null
        );

    public async Task FinishAsync()
    {
        await _client.EnqueueAsync(Queue, NewJob.Of("urgent") with { Limits = ["earlier:erp"], Priority = 9 });
        await ExpectRunAsync("urgent");
        await RenewReservationAsync();
        await _client.Leases.AckAsync(_exportLease);
        await ExpectRunAsync("sync");
        if (_isReserved)
            await ExpectRunAsync("later");

        string id = await _client.Administration.ChangeJobsAsync(
            new() { Queue = "letters" },
            BulkAction.Move,
            new ChangeJobsOptions { Destination = Queue }
        );
        await ExpectRunAsync("letter");
        OperationInfo? move = null;
        await Wait.UntilAsync(async () =>
            (move = await _client.Administration.GetOperationAsync(id))?.State == OperationState.Done
        );
        checks.That("a move reports the external job as skipped", move is { Changed: 1, Skipped: 1 }, $"{move}");
        checks.That(
            "the external job is completed by its id",
            (await _client.CompleteAsync(_approval))?.State == JobState.Succeeded
        );
    }

    public void Dispose() => _client.Dispose();

    private async Task EnqueueAsync(string name, params string[] limits) =>
        await _client.EnqueueAsync(Queue, NewJob.Of(name) with { Limits = limits });

    private async Task<JobInfo?> LeaseAsync(int waitSeconds = 30)
    {
        var request = new LeaseRequest([Queue])
        {
            Wait = TimeSpan.FromSeconds(waitSeconds),
            LeaseDuration = TimeSpan.FromHours(1),
        };
        return (await _client.Leases.LeaseAsync(request)).SingleOrDefault();
    }

    private async Task ExpectRunAsync(string expected)
    {
        JobInfo? job = await LeaseAsync();
        string? name = job is null ? "no job" : _client.ReadPayload<string>(job);
        checks.That($"the job '{expected}' runs next", name == expected, $"{name}");
        if (job is not null)
            await _client.Leases.AckAsync(job.Lease!.Token!);
    }
}
