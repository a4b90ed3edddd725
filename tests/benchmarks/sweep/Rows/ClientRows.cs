using RaftQueue.Sweep.Drivers;

namespace RaftQueue.Sweep.Rows;

/// <summary>The same workloads in the three clients.</summary>
internal static class ClientRows
{
    public static Row[] All
    {
        get
        {
            Row[] dotnet = Of(".net", 2000, site => new DotNetDriver(site.Client));
            return
            [
                .. dotnet,
                .. Of("python", 1000, ScriptDriver.Python),
                .. Of("typescript", 2000, ScriptDriver.TypeScript),
                dotnet[0].Variant("tls and token: .net worker") with
                {
                    Secure = true,
                },
            ];
        }
    }

    private static Row[] Of(string client, int size, Func<Site, IDriver> start) =>
        [
            new($"{client}: worker", size, "job", t => WorkAsync(t, start)),
            new($"{client}: 100 concurrent enqueues", size, "job", async t =>
            {
                await MeasureAsync(t, start, "enqueue", t.Payloads());
                await t.ExpectAsync("ready", t.Size);
            }),
            new($"{client}: steps of one job", 100, "step", async t =>
            {
                await t.Api.EnqueueAsync(t.Queue, ["{'type':'sweep'}"]);
                await MeasureAsync(t, start, "steps", t.Payloads());
                await t.ExpectAsync("succeeded", 1);
            }),
            new($"{client}: a list of jobs", size, "listed job", async t =>
            {
                await t.FillAsync();
                await MeasureAsync(t, start, "list", []);
            }),
        ];

    private static async Task WorkAsync(Trial t, Func<Site, IDriver> start)
    {
        await t.FillAsync();
        await MeasureAsync(t, start, "work", []);
        await t.ExpectAsync("succeeded", t.Size);
    }

    private static Task MeasureAsync(Trial t, Func<Site, IDriver> start, string workload, string[] payloads)
    {
        IDriver driver = t.Site.Once("driver", () => start(t.Site));
        return t.MeasureAsync(
            t.Size,
            async () => Assert.Equal(t.Size, await driver.RunAsync(workload, t.Queue, t.Size, payloads)),
            driver.ProcessId
        );
    }
}
