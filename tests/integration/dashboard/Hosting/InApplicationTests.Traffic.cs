using System.Collections.Concurrent;
using System.Diagnostics;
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
        await Task.WhenAll(
            queues.SelectMany(queue => Enumerable.Range(0, queue.Jobs).Select(_ => Client.EnqueueAsync(queue.Name, new NewJob())))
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
        var requests = new ConcurrentQueue<IRequest>();
        await WaitForSampleAsync();
        var clock = Stopwatch.StartNew();
        page.RequestFinished += Record;
        await WaitForSampleAsync();
        page.RequestFinished -= Record;
        clock.Stop();
        RequestSizesResult[] sizes = await Task.WhenAll(requests.Select(request => request.SizesAsync()));
        return sizes.Sum(size => size.ResponseHeadersSize + size.ResponseBodySize) / clock.Elapsed.TotalSeconds;

        void Record(object? sender, IRequest request) => requests.Enqueue(request);

        Task WaitForSampleAsync() =>
            page.WaitForRequestAsync(request =>
                request.Url.Contains("v1/queues?", StringComparison.Ordinal)
                && !request.Url.Contains("cursor", StringComparison.Ordinal)
            );
    }
}
