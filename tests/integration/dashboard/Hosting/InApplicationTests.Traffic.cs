using Microsoft.Playwright;
using RaftQueue.Client;
using static Microsoft.Playwright.Assertions;

namespace RaftQueue.Dashboard.Tests;

public sealed partial class InApplicationTests
{
    private const int ManyQueues = 9_900;

    /// <summary>A busy machine can only lower the rate, because the dashboard pauses after each response.</summary>
    [Fact]
    public async Task WithManyQueuesAViewReceivesATenthOfTheirListEveryTwoSeconds()
    {
        var random = new Random(1);
        (string Name, int Jobs)[] queues =
        [
            .. Enumerable.Range(1, ManyQueues - 1).Select(_ => ($"tenant-{random.GetHexString(12, true)}", random.Next(1, 4))),
        ];
        await Parallel.ForEachAsync(queues, new ParallelOptions { MaxDegreeOfParallelism = 32 }, async (queue, _) =>
            await Task.WhenAll(Enumerable.Range(0, queue.Jobs).Select(_ => Client.EnqueueAsync(queue.Name, new NewJob())))
        );
        await VisitAsync("olga", isProxied: false, async page =>
        {
            int listBytes = await page.EvaluateAsync<int>(
                """
                async () => {
                  let bytes = 0;
                  for (let cursor = ''; cursor !== null; ) {
                    const text = await (await fetch(`v1/queues?limit=1000${cursor}`)).text();
                    const { next } = JSON.parse(text);
                    [bytes, cursor] = [bytes + text.length, next ? `&cursor=${next}` : null];
                  }
                  return bytes;
                }
                """
            );
            foreach ((string view, string text) in new[] { ("Overview", "All 9,900 queues"), ("Queues", "200 of 9,900 queues") })
            {
                await OpenAsync(page, view);
                await Expect(page.Locator("main")).ToContainTextAsync(text);
                double bytes = 2 * await MeasureBytesPerSecondAsync(page);
                output.WriteLine($"{view}: {bytes:F0} bytes in two seconds, {bytes / listBytes:F3} of the list's {listBytes}");
                Assert.InRange(bytes, 1, listBytes / 10);
            }
        });
    }

    /// <summary>Measures all responses from the start of one sample of the queues to that of the next.</summary>
    private static async Task<double> MeasureBytesPerSecondAsync(IPage page)
    {
        const string Measure = """
            () => {
              const all = performance.getEntriesByType('resource');
              const [from, to] = all.filter(({ name }) => name.includes('v1/queues?') && !name.includes('cursor'));
              if (!to) return 0;
              const between = all.filter(({ startTime }) => startTime >= from.startTime && startTime < to.startTime);
              return (1000 * between.reduce((sum, each) => sum + each.transferSize, 0)) / (to.startTime - from.startTime);
            }
            """;
        await page.EvaluateAsync("() => { performance.clearResourceTimings(); }");
        double rate = 0;
        await Eventually.TrueAsync(async () => (rate = await page.EvaluateAsync<double>(Measure)) > 0);
        return rate;
    }
}
