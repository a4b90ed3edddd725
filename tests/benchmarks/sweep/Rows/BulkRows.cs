namespace RaftQueue.Sweep.Rows;

/// <summary>Bulk changes of a whole queue, and of a few jobs in a large one.</summary>
internal static class BulkRows
{
    private const int Usual = 4000;

    private static readonly Row Move = new("bulk: move", Usual, "job", async t =>
    {
        await t.FillAsync();
        await t.MeasureAsync(t.Size, () => t.Api.ChangeAsync("move", $"'queue':'{t.Queue}'", t.Size, $",'to':'{t.Queue}new'"));
        Assert.Equal(t.Size, await t.Api.CountAsync($"queue={t.Queue}new&state=ready"));
    });

    public static Row[] All =>
        [
            Whole("cancel", null, "cancelled", 1),
            Whole("retry", ReadRows.Dead, "ready", 1),
            Whole("delete", ReadRows.Dead, "dead", 0),
            Move,
            Move.Variant("four shards: move") with
            {
                Shards = 4,
            },
            new("bulk: return dead letters", 2000, "job", ReturnAsync),
            OneAmongMany("unique key", "uniqueKey", key => $"'unique':{{'key':'{key}'}}"),
            OneAmongMany("group", "group", key => $"'group':'{key}'"),
        ];

    /// <summary>Changes every job. Afterward, the given share of them must be in the state.</summary>
    private static Row Whole(string action, Func<Trial, int, string>? members, string state, int share) =>
        new($"bulk: {action}", Usual, "job", async t =>
        {
            await t.FillAsync(i => members?.Invoke(t, i) ?? "");
            await t.MeasureAsync(t.Size, () => t.Api.ChangeAsync(action, $"'queue':'{t.Queue}'", t.Size));
            await t.ExpectAsync(state, share * t.Size);
        });

    private static Row OneAmongMany(string name, string filter, Func<string, string> members) =>
        new($"bulk: cancel one job by its {name}", 10_000, "request", async t =>
        {
            await t.FillAsync(i => members($"k{i}"));
            int[] numbers = [.. Enumerable.Range(0, 20).Select(_ => t.Next(t.Size)).Distinct()];
            await t.MeasureAsync(numbers.Length, async () =>
            {
                foreach (int number in numbers)
                    await t.Api.ChangeAsync("cancel", $"'queue':'{t.Queue}','{filter}':'k{number}'", 1);
            });
            await t.ExpectAsync("cancelled", numbers.Length);
        });

    private static async Task ReturnAsync(Trial t)
    {
        await t.Api.PutAsync($"queues/{t.Queue}", $"{{'deadLetterQueue':'{t.Queue}dead'}}");
        await t.FillAsync();
        await t.Api.WorkAsync(t.Queue, t.Size, "nack", "'error':'Rejected','dead':true", batch: 1000);
        await t.MeasureAsync(t.Size, () => t.Api.ChangeAsync("return", $"'queue':'{t.Queue}dead'", t.Size));
        Assert.Equal(t.Size, await t.Api.CountAsync($"queue={t.Queue}&state=ready"));
    }
}
