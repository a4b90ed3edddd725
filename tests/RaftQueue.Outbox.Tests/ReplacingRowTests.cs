using Microsoft.Extensions.DependencyInjection;
using RaftQueue.Client;
using RaftQueue.Client.Leases;
using RaftQueue.Testing;

namespace RaftQueue.Outbox.Tests;

/// <summary>Relays rows with <c>onConflict: replace</c> to a node.</summary>
public sealed class ReplacingRowTests
{
    [Fact]
    public async Task TheLastRowRunsAfterTheRunningJobEvenIfRowsAreSentAgain()
    {
        await using ServiceProvider services = new ServiceCollection().AddLogging().AddTestQueue().BuildServiceProvider();
        RaftQueueClient client = services.GetRequiredService<TestQueue>().Client;
        await RelayAsync(1);
        JobInfo first = Assert.Single(await LeaseAsync());

        // A relay that crashes before it has deleted its rows sends them again.
        await RelayAsync(1, 2, 3);
        await RelayAsync(2);
        Assert.Empty(await LeaseAsync());
        await client.Leases.AckAsync(first.Lease!.Token!);
        JobInfo last = Assert.Single(await LeaseAsync());
        await RelayAsync(3);
        await client.Leases.AckAsync(last.Lease!.Token!);
        Assert.Equal(("1", "3"), (first.Payload?.Text, last.Payload?.Text));
        Assert.Empty(await LeaseAsync());

        Task<IReadOnlyList<JobInfo>> LeaseAsync() => client.Leases.LeaseAsync(new LeaseRequest(["index"]) { MaxJobs = 10 });

        async Task RelayAsync(params int[] versions)
        {
            OutboxRow[] rows = [.. versions.Select(RowOf)];
            var sender = new RowSender(client, () => Task.FromResult(true));
            Assert.Null(await sender.TrySendAsync(rows, CancellationToken.None, CancellationToken.None));
            Assert.All(rows, row => Assert.True(row.IsEnqueued));
        }
    }

    private static OutboxRow RowOf(int version) =>
        new(version, $"{version}", "index", $$"""{"unique":{"key":"document","onConflict":"replace"},"payload":{{version}}}""");
}
