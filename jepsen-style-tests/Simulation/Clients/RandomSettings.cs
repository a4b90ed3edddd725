using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Simulation;

/// <summary>Generates the values of queue settings.</summary>
internal sealed class RandomSettings(SplitMix64 random)
{
    private static readonly string[] Backoffs = ["exponential", "linear", "fixed"];

    public string? OnFull() =>
        OneIn(3) ? null
        : OneIn(4) ? "reject"
        : "wait";

    public ModelMap Rate()
    {
        var rate = new ModelMap { ["permits"] = 1 + random.NextBelow(20), ["perMs"] = 1 + random.NextBelow(2_000) };
        if (OneIn(2))
            rate.Set("burst", OneIn(4) ? null : 1 + random.NextBelow(10));
        return rate;
    }

    public List<(string Name, long? Value)> NumberDefaults()
    {
        var defaults = new List<(string, long?)>();
        void Add(int oneIn, int nilOneIn, string name, long min, long spread)
        {
            if (OneIn(oneIn))
                defaults.Add((name, OneIn(nilOneIn) ? null : min + random.NextBelow(spread)));
        }

        Add(3, 3, "priority", 0, JobLimits.MaxPriority + 1);
        Add(4, 2, "delayMs", 0, 500);
        Add(4, 2, "leaseMs", 200, 3_000);
        Add(6, 2, "maxAttempts", 1, 9);
        Add(6, 2, "keepMs", 0, 10_000);
        Add(6, 2, "keepDeadMs", 0, 10_000);
        Add(8, 2, "expireAfterMs", 500, 10_000);
        return defaults;
    }

    public List<(string Name, object? Value)> OtherDefaults()
    {
        var defaults = new List<(string, object?)>();
        void Add(string name, Func<object> value)
        {
            if (OneIn(6))
                defaults.Add((name, OneIn(3) ? null : value()));
        }

        Add("type", () => $"type {random.NextBelow(3)}");
        Add("contentType", () => "text/x-default");
        Add("tags", () => OneIn(4) ? Array.Empty<string>() : ["dflt", $"t{random.NextBelow(3)}"]);
        Add("headers", () => new ModelMap { ["h"] = OneIn(4) ? null : "1", [$"h{random.NextBelow(3)}"] = "2" });
        Add("retry", RetryDefault);
        return defaults;
    }

    /// <summary>
    /// Generates a partial retry policy for a queue's defaults, which the server merges into the queue's existing policy.
    /// </summary>
    private ModelMap RetryDefault()
    {
        var retry = new ModelMap();
        if (OneIn(2))
            retry.Set("backoff", Backoffs[(int)random.NextBelow(Backoffs.Length)]);
        if (OneIn(2))
            retry.Set("baseMs", OneIn(5) ? null : 50 + random.NextBelow(500));
        if (OneIn(2))
            retry.Set("maxMs", OneIn(5) ? null : 100 + random.NextBelow(1_500));
        if (OneIn(2))
            retry.Set("jitterPpm", OneIn(5) ? null : random.NextBelow(1_000_000));
        return retry;
    }

    private bool OneIn(int many) => random.NextBelow(many) == 0;
}
