using RaftQueue.Client;
using RaftQueue.Client.Administration;

namespace RaftQueue.Hangfire.Tests;

/// <summary>A real node with two shards and access control, which all tests share.</summary>
public sealed class Cluster : IAsyncLifetime
{
    private const string AdminToken = "the-admin-token-of-the-hangfire-tests";

    private readonly TestNode _node = new(new() { ["RaftQueue:Shards"] = "2", ["RaftQueue:AdminToken"] = AdminToken });

    public RaftQueueClient Admin { get; private set; } = null!;

    /// <summary>The options of an application whose token has the permissions that the migration guide recommends.</summary>
    public RaftQueueClientOptions Options { get; private set; } = null!;

    public async Task InitializeAsync()
    {
        // Hangfire's API blocks the calling thread, and the node shares this process's thread pool.
        ThreadPool.SetMinThreads(100, 100);
        await _node.InitializeAsync();
        Options = new RaftQueueClientOptions
        {
            Servers = [_node.Host.Address],
            Token = AdminToken,
            MaxRetryDuration = TimeSpan.FromMinutes(1),
            RequestTimeout = TimeSpan.FromMinutes(1),
        };
        Admin = new RaftQueueClient(Options);
        Options = await WithTokenAsync(
            new NewToken("app", [TokenRole.Read, TokenRole.Enqueue, TokenRole.Work, TokenRole.Operate], ["*"]) { Payloads = true }
        );
    }

    public async Task<RaftQueueClientOptions> WithTokenAsync(NewToken token) =>
        Options with
        {
            Token = (await Admin.Administration.CreateTokenAsync(token)).Secret,
        };

    public async Task<JobInfo> WaitForAsync(string id, Func<JobInfo, bool> condition)
    {
        JobInfo? job = null;
        await Eventually.TrueAsync(async () => (job = await Admin.GetJobAsync(id)) is not null && condition(job));
        return job!;
    }

    public Task DisposeAsync()
    {
        Admin.Dispose();
        return _node.DisposeAsync();
    }
}

/// <summary>Hangfire keeps its storage, activator and filters in static fields, so its tests run one at a time.</summary>
[CollectionDefinition(Name)]
public sealed class HangfireCollection : ICollectionFixture<Cluster>
{
    public const string Name = "Hangfire";
}
