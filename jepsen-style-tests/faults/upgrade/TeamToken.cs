using System.Text;
using RaftQueue.Client;
using RaftQueue.Client.Administration;
using RaftQueue.Client.Leases;
using QueueName = RaftQueue.Jobs.QueueName;

namespace RaftQueue.Upgrade;

/// <summary>The life of a team's token, which spans the upgrade. Every node is checked separately.</summary>
internal sealed class TeamToken(IReadOnlyList<Uri> servers, int shards, Checks checks) : IDisposable
{
    private static readonly NewToken s_token = new("team", [TokenRole.Enqueue, TokenRole.Work], ["team-*"]);

    private readonly RaftQueueClient _admin = Connect(servers, ReleaseNode.AdminToken);
    private string? _secret;

    /// <summary>One queue of the team in each shard.</summary>
    private IEnumerable<string> Queues =>
        Enumerable
            .Range(0, 1000)
            .Select(number => $"team-{number}")
            .DistinctBy(queue => QueueName.ShardOf(Encoding.UTF8.GetBytes(queue), shards))
            .Take(shards);

    public void Dispose() => _admin.Dispose();

    public async Task CreateAsync()
    {
        while (_secret is null)
        {
            try
            {
                _secret = (await _admin.Administration.CreateTokenAsync(s_token)).Secret;
            }
            catch (RaftQueueException exception) when (exception.IsOutcomeUnknown)
            {
                await _admin.Administration.DeleteTokenAsync(s_token.Name); // the secret is lost, if it was created
            }
        }
    }

    public async Task ExpectAccessAsync(string when)
    {
        string[] completed = await OnEveryNodeAsync(async client =>
        {
            var states = new List<JobState?>();
            foreach (string queue in Queues)
                states.Add(await CompleteJobAsync(client, queue));
            return $"{states.Count(state => state == JobState.Succeeded)} jobs";
        });
        Expect($"{when}, the token enqueues and completes a job in every shard through every node", $"{shards} jobs", completed);
        Expect(
            $"{when}, every node denies the token another team's queue",
            "forbidden forbidden",
            await OnEveryNodeAsync(async client =>
                $"{await CodeOfAsync(client.EnqueueAsync("payments", new NewJob()))} "
                + await CodeOfAsync(client.Leases.LeaseAsync(new LeaseRequest(["payments"])))
            )
        );
    }

    public async Task RevokeAsync()
    {
        checks.That("the token is revoked", await _admin.Administration.DeleteTokenAsync(s_token.Name));
        foreach (string queue in Queues)
        {
            string[] codes = await OnEveryNodeAsync(client => CodeOfAsync(client.EnqueueAsync(queue, new NewJob())));
            Expect($"every node rejects the revoked token for '{queue}'", "unauthorized", codes);
        }

        string[] expected = ["AdminToken DELETE /v1/tokens/team ok", "AdminToken POST /v1/tokens ok"];
        List<string> entries = [];
        bool isAudited = await Wait.UntilAsync(async () =>
        {
            entries = await _admin
                .Administration.ListAuditEntriesAsync()
                .Select(entry => $"{entry.Token} {entry.Action} {entry.Outcome}")
                .ToListAsync();
            return entries.Intersect(expected).SequenceEqual(expected);
        });
        checks.That("the audit log lists the revocation and the creation", isAudited, string.Join("\n", entries));
    }

    private static RaftQueueClient Connect(IReadOnlyList<Uri> nodes, string? token) =>
        new(
            new RaftQueueClientOptions
            {
                Servers = nodes,
                Token = token,
                MaxRetryDuration = Wait.Timeout,
            }
        );

    private static async Task<JobState?> CompleteJobAsync(RaftQueueClient client, string queue)
    {
        EnqueuedJob job = await client.EnqueueAsync(queue, new NewJob());
        foreach (JobInfo leased in await client.Leases.LeaseAsync(new LeaseRequest([queue]) { Wait = TimeSpan.FromSeconds(20) }))
            await client.Leases.AckAsync(leased.Lease!.Token!);
        return (await client.GetJobAsync(job.Id))?.State;
    }

    private static async Task<string> CodeOfAsync(Task call)
    {
        try
        {
            await call;
            return "ok";
        }
        catch (RaftQueueException exception)
        {
            return exception.Code;
        }
    }

    private void Expect(string name, string expected, string[] results) =>
        checks.That(name, results.All(result => result == expected), string.Join(", ", results));

    private async Task<string[]> OnEveryNodeAsync(Func<RaftQueueClient, Task<string>> call)
    {
        var results = new List<string>();
        foreach (Uri server in servers)
        {
            using RaftQueueClient client = Connect([server], _secret);
            results.Add(await call(client));
        }

        return [.. results];
    }
}
