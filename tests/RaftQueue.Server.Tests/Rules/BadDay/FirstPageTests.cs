using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.LongJobs;

namespace RaftQueue.Server.Tests.Rules;

/// <summary>The first page of a large listing skips most jobs, and must still agree with the following pages.</summary>
public sealed class FirstPageTests
{
    private const int Batch = 1_000;

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [Trait("Category", "Long")]
    public Task PagesAreInOrderAfterSlotsAreReusedAndAfterARestart(int shards) => LongJobNode.RunAsync(shards, node =>
        {
            List<int> stored = [];
            for (int first = 0; first < 32 * Batch; first += Batch)
            {
                if (first == 28 * Batch)
                {
                    AssertPages(node, stored);
                    foreach (string action in (string[])["cancel", "delete"])
                    {
                        node.Ok("POST /v1/jobs/bulk", $"{{'filter':{{'tag':['third']}},'action':'{action}'}}");
                        node.Advance(60_000);
                    }

                    stored.RemoveAll(number => number % 3 == 0);
                }

                int[] numbers = [.. Enumerable.Range(first, Batch)];
                var jobs = numbers.Select(number => $"{{'payload':{number},'tags':['{(number % 3 == 0 ? "third" : "other")}']}}");
                node.Ok(
                    $"POST /v1/queues/{(first / Batch % 2 == 0 ? "$a" : "$b")}/jobs",
                    $"{{'jobs':[{string.Join(',', jobs)}]}}"
                );
                stored.AddRange(numbers);
                node.Advance(1);
            }

            AssertPages(node, stored);
            node.Node.Restart();
            AssertPages(node, stored);
            AssertPages(node, stored);
        });

    private static void AssertPages(LongJobNode node, List<int> stored)
    {
        foreach (bool newestFirst in (bool[])[false, true])
        {
            List<int> expected = [.. newestFirst ? stored.OrderDescending() : stored.Order()];
            string order = $"order={(newestFirst ? "newest" : "oldest")}";
            Assert.Equal(expected.Take(2_100), Pages(node, $"{order}&limit=700", 3));
            Assert.Equal(expected.Where(number => number % 3 == 0).Take(100), Pages(node, $"{order}&limit=50&tag=third", 2));
        }
    }

    private static IEnumerable<int> Pages(LongJobNode node, string query, int count)
    {
        string cursor = "";
        for (int i = 0; i < count; i++)
        {
            JsonNode page = node.Ok($"GET /v1/jobs?fields=payload&{query}{cursor}");
            foreach (JsonNode? job in page["jobs"]!.AsArray())
                yield return (int)job!["payload"]!;
            cursor = $"&cursor={Uri.EscapeDataString((string)page["next"]!)}";
        }
    }
}
