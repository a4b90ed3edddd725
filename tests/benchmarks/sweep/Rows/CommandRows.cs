using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using RaftQueue.Suites.Outbox;

namespace RaftQueue.Sweep.Rows;

/// <summary>The command line, push delivery, the relay and the Kafka forwarder.</summary>
internal static class CommandRows
{
    private static readonly Row PlainRelay = Relay("plain rows");

    public static Row[] All =>
        [
            new("push: signed requests", 1500, "job", PushAsync),
            PlainRelay,
            Relay("unique keys", (t, i) => $"'unique':{{'key':'{t.Key(i)}'}}") with
            {
                Peer = PlainRelay,
            },
            Relay("ordered groups", (t, _) => $"'group':'g{t.Next(200)}'") with
            {
                Peer = PlainRelay,
            },
            Relay("200 queues", queues: 200) with
            {
                Peer = PlainRelay,
            },
            Forward("plain jobs", null),
            Forward("200 keys", (t, _) => $"'group':'g{t.Next(200)}'"),
            new("command: enqueue a file", 4000, "job", async t =>
            {
                await t.MeasureCommandAsync($"raftqueue enqueue {t.Queue} -", string.Join('\n', t.Payloads()));
                await t.ExpectAsync("ready", t.Size);
            }),
            new("command: list jobs", 4000, "listed job", async t =>
            {
                await t.FillAsync();
                Assert.Equal(t.Size, (await t.MeasureCommandAsync($"raftqueue jobs {t.Queue} --limit {t.Size} --json")).Length);
            }),
            new("command: cancel jobs", 4000, "job", async t =>
            {
                await t.FillAsync();
                await t.MeasureCommandAsync($"raftqueue jobs cancel {t.Queue}");
                await t.ExpectAsync("cancelled", t.Size);
            }),
            new("command: work with a process for each job", 100, "job", async t =>
            {
                await t.FillAsync();
                await t.MeasureCommandAsync($"raftqueue work {t.Queue} --drain --concurrency 10 -- cat");
                await t.ExpectAsync("succeeded", t.Size);
            }),
        ];

    private static async Task PushAsync(Trial t)
    {
        int received = 0;
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        await using WebApplication endpoint = builder.Build();
        endpoint.Urls.Add("http://127.0.0.1:0");
        endpoint.MapPost("/", () =>
        {
            Interlocked.Increment(ref received);
            return Results.NoContent();
        });
        await endpoint.StartAsync();
        await t.FillAsync();
        t.Site.Variables["RAFTQUEUE_WEBHOOK_SECRET"] = t.Text(44);
        await t.MeasureCommandAsync($"raftqueue work {t.Queue} --drain --concurrency 10 --url {endpoint.Urls.Single()}");
        Assert.Equal(t.Size, received);
        await t.ExpectAsync("succeeded", t.Size);
    }

    private static Row Relay(string name, Func<Trial, int, string>? members = null, int queues = 1) =>
        new($"relay: {name}", 2500, "row", async t =>
        {
            Database database = t.Site.Database;
            database.Reset("postgres");
            database.Query(t.Site.Run($"raftqueue relay --print-schema postgres"));
            IEnumerable<string> rows = t.Jobs(i => members?.Invoke(t, i) ?? "")
                .Select(job => $"{t.Queue}{t.Next(queues)}\t{Api.Json(job)}\n");
            database.Query($"copy raftqueue_outbox (queue, job) from stdin;\n{string.Concat(rows)}\\.\nanalyze");
            await t.MeasureCommandAsync($"raftqueue relay {database.Url} --drain");
            Assert.Equal("0", database.Query("select count(*) from raftqueue_outbox"));
            await t.ExpectAsync("ready or blocked", t.Size);
        });

    private static Row Forward(string name, Func<Trial, int, string>? members) => new($"kafka: {name}", 2000, "job", async t =>
        {
            string brokers = t.Site.Once("kafka", () => new Kafka(t.Site)).Brokers;
            t.Site.Run($"kcat -L -b {brokers} -t {t.Queue}");
            await t.FillAsync(i => members?.Invoke(t, i) ?? "");
            // The forwarder is not native. Without tiers, compiling it is part of its fixed start.
            t.Site.Variables["DOTNET_TieredCompilation"] = "0";
            await t.MeasureCommandAsync($"raftqueue-kafka kafka://{brokers}/{t.Queue} --forward {t.Queue} --drain");
            await t.ExpectAsync("succeeded", t.Size);
            // The mock brokers keep only the latest records, so the last offset of each partition gives the count.
            string offsets = t.Site.Run($"kcat -C -b {brokers} -t {t.Queue} -o -1 -e -q -X fetch.wait.max.ms=10 -f {@"%o\n"}");
            Assert.Equal(t.Size, offsets.Split('\n').Sum(offset => int.Parse(offset) + 1));
        });
}
