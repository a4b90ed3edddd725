namespace RaftQueue.Sweep.Rows;

/// <summary>Schedules, which are written with 32 concurrent requests.</summary>
internal static class ScheduleRows
{
    private const int Usual = 500;

    private static readonly string[] Zones = ["UTC", "Europe/Berlin", "America/New_York", "Asia/Kolkata", "Australia/Sydney"];

    public static Row[] All =>
        [
            Create("cron", t => $"'cron':'{t.Next(60)} {t.Next(24)} 29 2 *'"),
            Create("monthly anchors", Monthly),
            new("schedules: conditional updates", Usual, "schedule", UpdateAsync),
            new("schedules: a list by prefix", Usual, "listed schedule", async t =>
            {
                await PutAsync(t, Definitions(t, Monthly));
                await t.MeasureAsync(t.Size, () => ListAsync(t));
            }),
            new("schedules: create and fire once", Usual, "schedule", FireAsync),
            new("schedules: backfill", 3000, "job", BackfillAsync),
        ];

    private static string Monthly(Trial t) =>
        $"'everyMonths':1,'startAt':'{DateTime.UtcNow.Year + 2}-01-{1 + t.Next(31):00}T{t.Next(24):00}:00:00Z'";

    private static Row Create(string name, Func<Trial, string> timing) =>
        new($"schedules: create, {name}", Usual, "schedule", async t =>
        {
            string[] definitions = Definitions(t, timing);
            await t.MeasureAsync(t.Size, () => PutAsync(t, definitions));
            await ListAsync(t);
        });

    private static string[] Definitions(Trial t, Func<Trial, string> timing) =>
        [.. t.Jobs().Select(job => $"{{{timing(t)},'timeZone':'{Zone(t)}','queue':'{t.Queue}','job':{job}}}")];

    private static string Zone(Trial t) => Zones[t.Next(Zones.Length)];

    private static string Name(Trial t, int number) => $"{t.Queue}:{number:0000000}";

    private static Task PutAsync(Trial t, string[] definitions, Func<int, (string, string)>? condition = null) =>
        ForEachAsync(t, i => t.Api.SendAsync(HttpMethod.Put, $"schedules/{Name(t, i)}", definitions[i], condition?.Invoke(i)));

    private static Task ForEachAsync(Trial t, Func<int, Task> call) =>
        Parallel.ForAsync(0, t.Size, new ParallelOptions { MaxDegreeOfParallelism = 32 }, async (i, _) => await call(i));

    /// <summary>Checks that all schedules exist, and returns their ETags in the order of their numbers.</summary>
    private static async Task<string[]> ListAsync(Trial t)
    {
        string[] etags = await t
            .Api.ItemsAsync($"schedules?prefix={t.Queue}:&limit=1000", "schedules")
            .Select(schedule => (string)schedule["etag"]!)
            .ToArrayAsync();
        Assert.Equal(t.Size, etags.Length);
        return etags;
    }

    private static async Task UpdateAsync(Trial t)
    {
        await PutAsync(t, Definitions(t, Monthly), _ => ("If-None-Match", "*"));
        (string[] etags, string[] changed) = (await ListAsync(t), Definitions(t, Monthly));
        await t.MeasureAsync(t.Size, () => PutAsync(t, changed, i => ("If-Match", $"\"{etags[i]}\"")));
        Assert.All(etags.Zip(await ListAsync(t)), pair => Assert.NotEqual(pair.First, pair.Second));
    }

    private static async Task FireAsync(Trial t)
    {
        string[] jobs = t.Jobs();
        await t.Api.PutAsync($"queues/{t.Queue}", "{'maxJobs':100000000}");
        await t.MeasureAsync(t.Size, async () =>
        {
            await ForEachAsync(t, i =>
                t.Api.PutAsync(
                    $"schedules/{Name(t, i)}",
                    $"{{'everyMonths':1,'startAt':'{DateTime.UtcNow:s}Z','queue':'{t.Queue}','job':{jobs[i]}}}"
                )
            );
            await t.Api.PollAsync($"queues/{t.Queue}", queue => (int)queue["enqueuedTotal"]! >= t.Size);
        });
        await t.ExpectAsync("ready", t.Size);
    }

    private static async Task BackfillAsync(Trial t)
    {
        string path = $"schedules/{t.Queue}";
        DateTime start = new DateTime(2020, 1, 1, 0, 0, 0, DateTimeKind.Utc).AddDays(t.Next(365));
        // The end keeps the schedule from firing by itself.
        string end = $"'startAt':'{start:O}','endAt':'{start.AddMinutes(t.Size):O}'";
        await t.Api.PutAsync(path, $"{{'cron':'* * * * *',{end},'queue':'{t.Queue}','job':{{'payload':{t.Payload(0)}}}}}");
        await t.MeasureAsync(t.Size, async () =>
        {
            for (DateTime from = start; from < start.AddMinutes(t.Size); from = from.AddMinutes(1000))
                await t.Api.PostAsync($"{path}/backfill", $"{{'from':'{from:O}','to':'{from.AddMinutes(1000):O}'}}");
        });
        await t.ExpectAsync("ready", t.Size);
    }
}
