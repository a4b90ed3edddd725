using Microsoft.Extensions.DependencyInjection;
using RaftQueue.Client;
using RaftQueue.Testing;

namespace RaftQueue.Outbox.Tests;

/// <summary>Relays rows whose jobs have unique keys to a node.</summary>
public sealed class KeyedRowTests : IAsyncLifetime
{
    private readonly ServiceProvider _services = new ServiceCollection().AddLogging().AddTestQueue().BuildServiceProvider();
    private int _requests;

    private TestQueue Queue => _services.GetRequiredService<TestQueue>();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _services.DisposeAsync().AsTask();

    [Fact]
    public async Task TheyShareRequestsWithPlainRows()
    {
        await RelayAsync([.. Enumerable.Range(0, 600).Select(i => Row(i, i % 2 == 0 ? $"{i}" : null))]);
        Assert.Equal(2, _requests);
        Assert.Equal(Enumerable.Range(0, 600), Queue.Payloads<int>("q"));
    }

    [Fact]
    public async Task OnlyTheRowsThatConflictFailAndTheOthersDoNotWhenTheyAreRepeated()
    {
        await Queue.Client.EnqueueAsync("q", -1, new EnqueueOptions { Unique = new("taken") });
        for (int attempt = 0; attempt < 2; attempt++)
        {
            _requests = 0;
            OutboxRow[] rows = [.. Enumerable.Range(0, 100).Select(i => Row(i, i == 30 ? "taken" : $"{(i == 70 ? 5 : i)}"))];
            await RelayAsync(rows);
            Assert.Equal([30, 70], rows.Where(row => row.Conflict is not null).Select(row => row.Id));
            Assert.Equal(Enumerable.Range(-1, 101).Except([30, 70]), Queue.Payloads<int>("q"));
            Assert.Equal(6, _requests);
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task NoLaterRowOfAGroupIsSentUntilAConflictIsStored(bool isDefaultGroup)
    {
        if (isDefaultGroup)
            await Queue.Client.Administration.PutQueueAsync("q", new() { Defaults = new() { Group = "g" } });
        string group = isDefaultGroup ? "" : "\"group\":\"g\",";
        OutboxRow[] rows =
        [
            .. "kkx".Select(
                (key, i) =>
                    new OutboxRow(
                        i,
                        $"{i}",
                        "q",
                        $$"""{{{group}}"unique":{"key":"{{key}}","onConflict":"reject"},"payload":{{i}}}"""
                    )
            ),
        ];

        var sender = new RowSender(Queue.Client, () => Task.FromResult(true));
        Assert.Null(await sender.TrySendAsync(rows, CancellationToken.None, CancellationToken.None));
        Assert.NotNull(rows[1].Conflict);
        Assert.Equal([0], Queue.Payloads<int>("q"));

        await RelayAsync(rows[2..]);
        Assert.Equal([0, 2], Queue.Payloads<int>("q"));
    }

    [Fact]
    public async Task ARowObeysItsQueuesUniqueBy()
    {
        await Queue.Client.Administration.PutQueueAsync("q", new() { UniqueBy = ["/customer"] });
        string[] payloads = ["""{"customer":7}""", """{"customer":7,"again":true}""", """{"customer":8}"""];
        await RelayAsync([.. payloads.Select((payload, i) => new OutboxRow(i, $"{i}", "q", $$"""{"payload":{{payload}}}"""))]);
        Assert.Equal(["[7]", "[8]"], Queue.Jobs.Select(job => job.UniqueKey));
    }

    private static OutboxRow Row(int id, string? key) =>
        new(
            id,
            $"{id}",
            "q",
            $$"""{"payload":{{id}}{{(key is null ? "" : $$""","unique":{"key":"{{key}}","onConflict":"reject"}""")}}}"""
        );

    private async Task RelayAsync(OutboxRow[] rows)
    {
        var sender = new RowSender(Queue.Client, () => Task.FromResult(++_requests > 0));
        Assert.Null(await sender.TrySendAsync(rows, CancellationToken.None, CancellationToken.None));
        Assert.All(rows, row => Assert.True(row.IsFinished));
    }
}
