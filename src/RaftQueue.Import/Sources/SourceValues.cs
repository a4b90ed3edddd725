using System.Globalization;
using System.Text.Json;
using RaftQueue.Client;
using StackExchange.Redis;

namespace RaftQueue.Import.Sources;

/// <summary>Reads and converts the values that the jobs of several sources have in common.</summary>
internal static class SourceValues
{
    public const string NotUnderstood = "is not understood";
    public const string NoData = "has no data";
    public const string PartOfFlow = "is part of a flow";
    public const string Cancelled = "was cancelled";
    public const string HasProgress = "has saved progress, which the imported job would lose; let an old worker finish it";

    private const int MaxPriority = 9;
    private const int MaxTypeCharacters = 128;

    // The depth limit is generous, because it is up to the server to reject a payload that is nested too deeply.
    private static readonly JsonDocumentOptions DeepJsonOptions = new() { MaxDepth = 1000 };

    /// <summary>The longest retry delay. It replaces the server's default of one hour if a source has no limit.</summary>
    public static readonly TimeSpan MaxDelay = TimeSpan.FromDays(36_500);

    /// <summary>Converts one entry. An entry that cannot be parsed is left in Redis and reported.</summary>
    public static SourceJob TryRead(RedisCollection collection, Entry entry, string? id, Func<SourceJob> read)
    {
        try
        {
            return read();
        }
        catch (Exception exception)
            when (exception
                    is JsonException
                        or InvalidOperationException
                        or KeyNotFoundException
                        or FormatException
                        or InvalidCastException
                        or OverflowException
                        or NotSupportedException
                        or ArgumentException
                        or IndexOutOfRangeException
            )
        {
            string text = id ?? entry.Value.ToString();
            return new SourceJob(entry, collection.Queue ?? SourceJob.UnknownQueue, text[..Math.Min(text.Length, 80)])
            {
                SkipReason = NotUnderstood,
            };
        }
    }

    public static JsonElement Parse(string json) => JsonElement.Parse(json, DeepJsonOptions);

    public static string? TextOf(JsonElement parent, string name) =>
        parent.TryGetProperty(name, out JsonElement value) && value.ValueKind == JsonValueKind.String ? value.GetString() : null;

    public static int? NumberOf(JsonElement parent, string name) =>
        parent.TryGetProperty(name, out JsonElement value)
        && value.ValueKind == JsonValueKind.Number
        && value.TryGetInt32(out int number)
            ? number
            : null;

    public static string TextOf(Dictionary<string, RedisValue> hash, string name) => hash.GetValueOrDefault(name).ToString();

    public static int? NumberOf(Dictionary<string, RedisValue> hash, string name) =>
        hash.TryGetValue(name, out RedisValue value) && value.TryParse(out int number) ? number : null;

    /// <summary>Returns a reason to skip a job with unknown fields, any of which may mean that it must not run.</summary>
    public static string? CheckFields(Dictionary<string, RedisValue> hash, string[] known)
    {
        string[] unknown =
        [
            .. hash.Keys.Where(name => !hash[name].IsNullOrEmpty && !known.Contains(name)).Order(StringComparer.Ordinal),
        ];
        return unknown.Length == 0
            ? null
            : $"has the unknown field{(unknown.Length > 1 ? "s" : "")} {string.Join(", ", unknown)}";
    }

    public static string TypeOf(SourceJob found, string name)
    {
        if (name.Length <= MaxTypeCharacters)
            return name;
        found.Dropped.Add($"the end of a name that is longer than {MaxTypeCharacters} characters");
        return name[..MaxTypeCharacters];
    }

    public static TimeSpan DelayOf(double ms) => TimeSpan.FromMilliseconds(Math.Round(Math.Min(ms, MaxDelay.TotalMilliseconds)));

    /// <summary>Returns a constant delay, which the default maximum and jitter would otherwise change.</summary>
    public static RetryOptions FixedRetry(TimeSpan delay) =>
        new()
        {
            Backoff = Backoff.Fixed,
            Base = delay,
            Max = delay,
            Jitter = 0,
        };

    /// <summary>Gives a job the time by which it must start. A job that cannot start by then is imported as dead.</summary>
    public static SourceJob WithDeadline(SourceJob found, DateTimeOffset? deadline)
    {
        if (deadline is null || found is not { Kind: not JobKind.Dead, Job: { } job })
            return found;
        DateTimeOffset now = DateTimeOffset.UtcNow;
        double remainingMs = (deadline.Value - (job.RunAt > now ? job.RunAt.Value : now)).TotalMilliseconds;
        if (remainingMs < 1)
            return found with
            {
                Kind = JobKind.Dead,
                Job = job with
                {
                    State = JobState.Dead,
                    RunAt = null,
                    Error = $"The job's expiry time was {TextOf(deadline.Value)}.",
                },
            };
        if (job.MaxAttempts > 1)
            found.Dropped.Add("the expiry of retries; only the next attempt expires");
        return found with { Job = job with { ExpireAfter = DelayOf(remainingMs) } };
    }

    public static string TextOf(DateTimeOffset time) => time.UtcDateTime.ToString("s", CultureInfo.InvariantCulture) + "Z";

    public static DateTimeOffset TimeOf(double unixSeconds) => DateTimeOffset.UnixEpoch.AddSeconds(unixSeconds);

    /// <summary>
    /// Converts a source priority to RaftQueue's 0 to 9, or returns null if the queue does not use priorities. In the source,
    /// jobs without a priority run first and larger numbers run later, whereas in RaftQueue larger numbers run first.
    /// </summary>
    public static int? PriorityOf(RedisCollection collection, SourceJob found, int? priority)
    {
        if (priority > 0 && !collection.HasPriorities)
            found.Dropped.Add("the priority, because no waiting job of the queue has one");
        else if (priority > MaxPriority)
            found.Dropped.Add($"the order among priorities of {MaxPriority} and above");
        return collection.HasPriorities ? Math.Clamp(MaxPriority - (priority ?? 0), 0, MaxPriority) : null;
    }
}
