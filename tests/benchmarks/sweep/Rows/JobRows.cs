using System.Net.ServerSentEvents;

namespace RaftQueue.Sweep.Rows;

/// <summary>Jobs that are enqueued, leased and acked over HTTP, in batches of 100 unless the row says otherwise.</summary>
internal static class JobRows
{
    private const int Usual = 2000;

    public static readonly Row Plain = new("http: plain jobs", 5000, "job", t => CycleAsync(t));

    private static readonly Row Singly = new("http: one job per request", 100, "job", t => CycleAsync(t, batch: 1));
    private static readonly Row Spread = new("http: 16 queues", Usual, "job", t => CycleAsync(t, queues: 16));
    private static readonly Row Limited = new("http: a limit across 16 queues", Usual, "job", async t =>
    {
        await t.Api.PutAsync($"limits/{t.Queue}", "{'concurrency':1000}");
        await CycleAsync(t, _ => $"'limits':['{t.Queue}']", queues: 16);
    });

    public static Row[] All =>
        [
            Plain,
            Singly,
            Spread,
            Limited,
            Cycle("priorities", (t, _) => $"'priority':{t.Next(10)}"),
            Cycle("delays and timeouts", (t, _) => $"'delayMs':{1 + t.Next(20)},'timeoutMs':3600000,'expireAfterMs':3600000"),
            Cycle("tags and headers", (t, i) => $"'tags':['t{t.Next(50)}','{t.Key(i)}'],'headers':{{'trace':'{t.Text(32)}'}}"),
            Cycle("unique keys", (t, i) => $"'unique':{{'key':'{t.Key(i)}'}}"),
            Cycle("uniqueBy", settings: "{'uniqueBy':['/number','/customer']}"),
            Cycle("200 ordered groups", (t, _) => $"'group':'g{t.Next(200)}'"),
            Cycle("a group for each job", (t, i) => $"'group':'{t.Key(i)}'"),
            Cycle("fair groups", (t, _) => $"'group':'g{t.Next(t.Size / 20)}'", "{'groupConcurrency':10}"),
            Cycle("a queue's rate and concurrency", settings: "{'concurrency':1000,'rate':{'permits':1000000,'perMs':1000}}"),
            Cycle("dependency chains of ten", (_, i) => $"'ref':'r{i}'" + (i % 10 > 0 ? $",'dependsOn':['#r{i - 1}']" : "")),
            Job("a limit for each customer", async t =>
            {
                await t.Api.PutAsync($"limits/{t.Queue}:*", "{'concurrency':2}");
                await CycleAsync(t, _ => $"'limits':['{t.Queue}:{t.Next(t.Size / 10)}']");
            }),
            Job("a quota", async t =>
            {
                await t.Api.PutAsync($"quotas/{t.Queue}*", "{'maxBytes':10000000000}");
                await CycleAsync(t);
            }),
            new("http: a queue for each job", 50, "job", t => CycleAsync(t, queues: t.Size)) { Peer = Singly },
            Twice("a failure and its retry", "nack", "'error':'Timeout','delayMs':0"),
            Twice("a reschedule", "reschedule", "'delayMs':0"),
            Twice("a release with a resume state", "release", "'resumeState':{'row':7},'resumeSequence':1"),
            Job("follow-up jobs with results and logs", FollowUpAsync),
            Job("one job that depends on all others", FanInAsync) with
            {
                Size = 900,
            },
            Job("successors", SuccessorsAsync) with
            {
                Size = 1000,
            },
            Job("held groups", HeldGroupsAsync),
            new("http: messages to one job", 50, "message", MessagesAsync),
            Job("an event stream of the queue", EventsAsync),
            BesideQuietStreams(Plain, "http: beside 300 quiet event streams"),
            BesideQuietStreams(Singly, "http: beside 300 quiet event streams, one job per request"),
            Spread.Variant("four shards: 16 queues") with
            {
                Shards = 4,
            },
            Limited.Variant("four shards: a limit across 16 queues") with
            {
                Shards = 4,
            },
            Plain.Variant("tls and token: plain jobs") with
            {
                Secure = true,
            },
            Singly.Variant("tls and token: one job per request") with
            {
                Secure = true,
            },
        ];

    private static Row Job(string name, Func<Trial, Task> run) => new($"http: {name}", Usual, "job", run);

    private static Row Cycle(string name, Func<Trial, int, string>? members = null, string? settings = null) =>
        Job(name, async t =>
        {
            if (settings is not null)
                await t.Api.PutAsync($"queues/{t.Queue}", settings);
            await CycleAsync(t, i => members?.Invoke(t, i) ?? "");
        });

    /// <summary>Each job ends its first run with this call, and its second with an ack.</summary>
    private static Row Twice(string name, string verb, string members) => Job(name, t => RunAsync(t, t.Jobs(), t.Size, async () =>
            {
                foreach (string[] tokens in await t.Api.LeaseAsync(t.Queue, t.Size).ToListAsync())
                    await t.Api.CallLeasesAsync(verb, tokens, members);
                await t.Api.WorkAsync(t.Queue, t.Size);
            }));

    private static async Task CycleAsync(Trial t, Func<int, string>? members = null, int queues = 1, int batch = Api.Batch)
    {
        string[][] shares = [.. t.Jobs(members).Chunk(Math.Max(1, t.Size / queues))];
        await t.MeasureAsync(t.Size, async () =>
        {
            foreach ((int index, string[] jobs) in shares.Index())
                await t.Api.EnqueueAsync(Name(index), jobs, batch);
            foreach ((int index, string[] jobs) in shares.Index())
                await t.Api.WorkAsync(Name(index), jobs.Length, batch: batch);
        });
        await t.ExpectAsync("succeeded", t.Size);

        string Name(int index) => index == 0 ? t.Queue : $"{t.Queue}{index}";
    }

    /// <summary>Measures the enqueues and the work, after which this many jobs must have succeeded.</summary>
    private static async Task RunAsync(Trial t, string[] jobs, int succeeded, Func<Task> work)
    {
        await t.MeasureAsync(succeeded, async () =>
        {
            await t.Api.EnqueueAsync(t.Queue, jobs, Api.Batch);
            await work();
        });
        await t.ExpectAsync("succeeded", succeeded);
    }

    private static Task FollowUpAsync(Trial t) => RunAsync(t, t.Jobs(), 2 * t.Size, async () =>
        {
            string log = $"{{'at':'{DateTime.UtcNow:O}','level':'info','message':'{t.Text(80)}'}}";
            string outcome = $"'result':{t.Payload(0)},'logs':[{log}],'then':[{{'queue':'{t.Queue}next','payload':1}}]";
            await t.Api.WorkAsync(t.Queue, t.Size, "ack", outcome);
            await t.Api.WorkAsync($"{t.Queue}next", t.Size);
        });

    private static async Task FanInAsync(Trial t)
    {
        string[] jobs = t.Jobs();
        await t.MeasureAsync(t.Size, async () =>
        {
            List<string> ids = await t.Api.EnqueueAsync(t.Queue, jobs, Api.Batch);
            await t.Api.EnqueueAsync(t.Queue, [$"{{'dependsOn':{Api.List(ids.Select(id => $"'{id}'"))}}}"]);
            await t.Api.WorkAsync(t.Queue, t.Size + 1, "ack", $"'result':{t.Payload(0)}");
        });
        await t.ExpectAsync("succeeded", t.Size + 1);
    }

    private static Task SuccessorsAsync(Trial t)
    {
        string[] jobs = t.Jobs(i => $"'unique':{{'key':'{t.Key(i)}','onConflict':'replace'}}");
        return RunAsync(t, jobs, 2 * t.Size, async () =>
        {
            List<string[]> running = await t.Api.LeaseAsync(t.Queue, t.Size).ToListAsync();
            await t.Api.EnqueueAsync(t.Queue, jobs, Api.Batch);
            await t.ExpectAsync("blocked", t.Size);
            foreach (string[] tokens in running)
                await t.Api.CallLeasesAsync("ack", tokens);
            await t.Api.WorkAsync(t.Queue, t.Size);
        });
    }

    /// <summary>The first job of every group dies and holds the others, until a bulk retry releases them.</summary>
    private static async Task HeldGroupsAsync(Trial t)
    {
        int groups = Math.Max(1, t.Size / 5);
        await t.Api.PutAsync($"queues/{t.Queue}", "{'onDead':'hold'}");
        await RunAsync(t, t.Jobs(i => $"'group':'g{i % groups}'"), t.Size, async () =>
        {
            await t.Api.WorkAsync(t.Queue, groups, "nack", "'error':'Rejected','dead':true");
            await t.Api.ChangeAsync("retry", $"'queue':'{t.Queue}','holdsGroup':true", groups);
            await t.Api.WorkAsync(t.Queue, t.Size);
        });
    }

    private static async Task MessagesAsync(Trial t)
    {
        string path = $"jobs/{(await t.Api.EnqueueAsync(t.Queue, ["{}"]))[0]}/messages";
        await t.MeasureAsync(t.Size, async () =>
        {
            for (int i = 0; i < t.Size; i++)
            {
                await t.Api.PostAsync(path, $"{{'name':'turn','key':'{t.Key(i)}','payload':{t.Payload(i)}}}");
                Assert.Single((await t.Api.GetAsync($"{path}?name=turn&from={i}"))["messages"]!.AsArray());
            }
        });
    }

    private static async Task EventsAsync(Trial t)
    {
        await using Stream stream = await t.Api.Http.GetStreamAsync($"events?queue={t.Queue}");
        Task<int> received = SseParser
            .Create(stream)
            .EnumerateAsync()
            .TakeWhile(item => item.EventType != "gap")
            .Where(item => item.Data.Contains("\"to\":\"succeeded\"", StringComparison.Ordinal))
            .Take(t.Size)
            .CountAsync()
            .AsTask();
        await RunAsync(t, t.Jobs(), t.Size, async () =>
        {
            await t.Api.WorkAsync(t.Queue, t.Size);
            Assert.Equal(t.Size, await received);
        });
    }

    private static Row BesideQuietStreams(Row row, string name) =>
        row.Variant(name) with
        {
            RunAsync = async t =>
            {
                Stream[] streams = await t.Site.Once("streams", () =>
                    Task.WhenAll(Enumerable.Range(0, 300).Select(i => t.Api.Http.GetStreamAsync($"events?queue=idle{i}")))
                );
                Array.ForEach(streams, stream => t.Site.Defer(stream.Dispose));
                await row.RunAsync(t);
            },
        };
}
