namespace RaftQueue.Sweep.Rows;

/// <summary>Reads among as many jobs or queues as the size.</summary>
internal static class ReadRows
{
    private const int Backlog = 10_000;
    private const int Repeats = 20;
    private const int Page = 50;

    private static readonly Row AllPages = new("read: all pages, order=state", 3000, "listed job", t =>
        ListAllAsync(t, "&order=state")
    );

    public static Row[] All =>
        [
            FirstPage("order=state", "order=state"),
            FirstPage("oldest first", "order=oldest"),
            FirstPage("newest first", "order=newest"),
            FirstPage("by tag", "tag=even&order=state"),
            AllPages,
            AllPages.Variant("four shards: all pages, order=state") with
            {
                Shards = 4,
            },
            new("read: all pages, oldest first", 3000, "listed job", t => ListAllAsync(t, "")) { Peer = AllPages },
            Among(
                "a job by its unique key",
                "request",
                (t, i) => $"'unique':{{'key':'k{i}'}}",
                async t => Assert.Equal(1, await ListAsync(t, $"uniqueKey=k{t.Next(t.Size)}"))
            ),
            Among(
                "the jobs of a group",
                "request",
                (_, i) => $"'group':'g{i / 10}'",
                async t => Assert.Equal(Math.Min(10, t.Size), await ListAsync(t, $"group=g{t.Next(t.Size / 10)}"))
            ),
            Among("a count by state", "request", null, async t =>
                Assert.Equal(t.Size, await t.Api.CountAsync($"queue={t.Queue}&state=ready"))
            ),
            Among("a count by tag", "stored job", Even, async t =>
                Assert.Equal((t.Size + 1) / 2, await t.Api.CountAsync($"queue={t.Queue}&tag=even"))
            ),
            Among("a search of payloads", "stored job", null, async t =>
                Assert.Equal(1, await ListAsync(t, Search("payloadContains", $"\"number\": {t.Next(t.Size)},")))
            ),
            Among("a search of errors", "stored job", Dead, async t =>
                Assert.Equal(1, await ListAsync(t, Search("errorContains", $"order {t.Next(t.Size)} ")))
            ),
            Among("the reasons of dead jobs", "stored job", Dead, async t =>
                Assert.NotEmpty((await t.Api.GetAsync($"queues/{t.Queue}/dead/reasons"))["reasons"]!.AsArray())
            ),
            OfQueues("the list of queues", t => t.ExpectAsync("ready", t.Size)),
            OfQueues("the metrics", async t =>
                Assert.Contains($"{t.Queue}0", await t.Api.Http.GetStringAsync("/metrics"), StringComparison.Ordinal)
            ),
        ];

    /// <summary>The members of a dead job with one of 20 errors and a stack trace.</summary>
    public static string Dead(Trial t, int number) =>
        $"'state':'dead','error':'Shop.Fault{(char)('A' + t.Next(20))}Exception: order {number} failed"
        + string.Concat(Enumerable.Range(0, 3).Select(line => $"\\n   at Shop.Orders.Step{line}() in Orders.cs:line {line}"))
        + "'";

    private static string Even(Trial t, int number) => $"'tags':['{(number % 2 == 0 ? "even" : t.Text(4) + "-odd")}']";

    private static string Search(string filter, string text) => $"{filter}={Uri.EscapeDataString(text)}";

    private static async Task<int> ListAsync(Trial t, string query) =>
        await t.Api.ItemsAsync($"jobs?queue={t.Queue}&{query}", "jobs").CountAsync();

    private static Row FirstPage(string name, string query) =>
        Among($"a first page of {Page}, {name}", "request", Even, async t =>
        {
            int expected = Math.Min(Page, (t.Size + 1) / 2);
            string path = $"jobs?queue={t.Queue}&limit={Page}&{query}";
            Assert.Equal(expected, await t.Api.ItemsAsync(path, "jobs").Take(expected).CountAsync());
        });

    /// <summary>Repeats a read. Its item is the stored job only if the read has to visit each of them.</summary>
    private static Row Among(string name, string item, Func<Trial, int, string>? members, Func<Trial, Task> read) =>
        new($"read: {name}", Backlog, item, async t =>
        {
            await t.FillAsync(i => members?.Invoke(t, i) ?? "");
            (int repeats, int items) = item == "request" ? (Repeats, Repeats) : (3, 3 * t.Size);
            await t.MeasureAsync(items, () => RepeatAsync(repeats, () => read(t)));
        });

    private static Row OfQueues(string name, Func<Trial, Task> read) => new($"read: {name}", 200, "queue", async t =>
        {
            await Parallel.ForAsync(0, t.Size, new ParallelOptions { MaxDegreeOfParallelism = 32 }, async (i, _) =>
                await t.Api.EnqueueAsync($"{t.Queue}{i}", ["{}"])
            );
            await t.MeasureAsync(Repeats * t.Size, () => RepeatAsync(Repeats, () => read(t)));
        });

    private static async Task ListAllAsync(Trial t, string order)
    {
        await t.FillAsync();
        await t.MeasureAsync(t.Size, async () => Assert.Equal(t.Size, await ListAsync(t, $"limit=1000{order}")));
    }

    private static async Task RepeatAsync(int repeats, Func<Task> read)
    {
        for (int i = 0; i < repeats; i++)
            await read();
    }
}
