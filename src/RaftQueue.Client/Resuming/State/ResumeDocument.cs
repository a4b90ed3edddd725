using System.Buffers;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace RaftQueue.Client;

/// <summary>
/// The resume state of a job that uses steps, cursors or waits. The clients of all languages, the command line and the dashboard
/// share its format: an object with one member for each section that is not empty.
/// </summary>
internal sealed record ResumeDocument
{
    public const int MaxBytes = 1 << 20;

    private const int MaxMessageLength = 500;

    private static readonly JsonWriterOptions WriterOptions = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>The results of the steps, in the order in which they finished.</summary>
    public Section<JsonText> Steps { get; init; } = Section<JsonText>.Empty;

    public Section<JsonText> Cursors { get; init; } = Section<JsonText>.Empty;

    public Section<StoredWait> Waits { get; init; } = Section<StoredWait>.Empty;

    /// <summary>The end of each sleep, in Unix milliseconds.</summary>
    public Section<long> Sleeps { get; init; } = Section<long>.Empty;

    public Section<StoredReceive> Receives { get; init; } = Section<StoredReceive>.Empty;

    /// <summary>The final errors of the steps.</summary>
    public Section<StoredFailure> Failures { get; init; } = Section<StoredFailure>.Empty;

    /// <summary>The number of failures of each unfinished step that limits its attempts.</summary>
    public Section<int> Attempts { get; init; } = Section<int>.Empty;

    /// <summary>The ranks, starting at 1, in which the outcomes of concurrent steps are delivered.</summary>
    public Section<int> Order { get; init; } = Section<int>.Empty;

    /// <summary>The number of calls that each outcome waits for, and the milliseconds that they originally took.</summary>
    public Section<long[]> Holds { get; init; } = Section<long[]>.Empty;

    /// <summary>The <see cref="Keys"/> that were used directly in a step's body, or in a cursor's finished iterations.</summary>
    public Section<string[]> Contains { get; init; } = Section<string[]>.Empty;

    /// <summary>For the key of each call that followed a final error, a number above that of the failed step.</summary>
    public Section<int> After { get; init; } = Section<int>.Empty;

    public bool HasStepOutcomes => !Steps.Entries.IsEmpty || !Failures.Entries.IsEmpty;

    /// <summary>Returns the document of a leased job, or null if it is unreadable or the job lacks a wait's jobs.</summary>
    public static ResumeDocument? Of(JobInfo job) =>
        Parse(job) is { } document && document.Waits.Entries.TrueForAll(wait => wait.Value.IsWithin(job)) ? document : null;

    /// <summary>Returns null if the job's state has an unknown format.</summary>
    public static ResumeDocument? Parse(JobInfo job)
    {
        if (job.ResumeState is not { IsNull: false } stored)
            return new ResumeDocument();
        try
        {
            using var json = JsonDocument.Parse(stored.Text, new JsonDocumentOptions { MaxDepth = ClientJson.MaxDepth });
            if (json.RootElement.ValueKind != JsonValueKind.Object)
                return null;
            ResumeDocument document = json.RootElement.EnumerateObject().Aggregate(new ResumeDocument(), WithSection);
            bool isValid =
                document.Waits.Entries.TrueForAll(wait => wait.Value.IsValid())
                && document.Holds.Entries.TrueForAll(hold => hold.Value is [>= 0, >= 0])
                && document.Contains.Entries.TrueForAll(outer => outer.Value.All(key => key is not null));
            return isValid ? document : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <summary>Bounds an error message. The cluster rejects unpaired surrogates, so they are replaced.</summary>
    public static string Truncate(string message, int maxLength = MaxMessageLength) =>
        Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(message, 0, Math.Min(message.Length, maxLength)));

    /// <summary>Returns the given keys and all keys that they contain, at any depth.</summary>
    public HashSet<string> Expand(IEnumerable<string> keys)
    {
        HashSet<string> found = [];
        for (var rest = new Stack<string>(keys); rest.TryPop(out string? key); )
        {
            if (found.Add(key))
                Array.ForEach(KeysIn(key), rest.Push);
        }

        return found;
    }

    /// <summary>Returns how many messages of each name were read or skipped, which is also the index of the next one.</summary>
    public List<ReadMessageCount> CountReadMessages() =>
        [
            .. Receives
                .Entries.Select(receive => (receive.Value.Message, Last: receive.Value.Index ?? receive.Value.Skipped))
                .Where(receive => receive.Last is not null)
                .GroupBy(receive => receive.Message, receive => receive.Last!.Value, StringComparer.Ordinal)
                .Select(indexes => new ReadMessageCount(indexes.Key, indexes.Max() + 1)),
        ];

    public string[] KeysIn(string key) => Contains.GetOrDefault(key) ?? [];

    /// <summary>Returns whether this document has a step that an earlier one lacks, or a different cursor.</summary>
    public bool HasProgressedSince(ResumeDocument earlier) =>
        Steps.Entries.Count > earlier.Steps.Entries.Count
        || Cursors.Entries.Exists(cursor => !earlier.Cursors.TryGet(cursor.Name, out JsonText value) || value != cursor.Value);

    public ResumeDocument WithRank(string name) =>
        this with
        {
            Order = Order.With(name, Order.Entries.Select(step => step.Value).DefaultIfEmpty().Max() + 1),
        };

    /// <summary>Removes the failures, attempts and ranks of finished code, which no run executes again.</summary>
    public ResumeDocument WithoutHistoryOf(string[] keys) =>
        keys.Length == 0 ? this : WithoutHistory([.. Expand(keys).Where(key => Keys.KindOf(key) == "step").Select(Keys.NameOf)]);

    /// <summary>Removes all attempts, and the failures that the handler has not acted on. Null if there are none.</summary>
    public ResumeDocument? ForRetry()
    {
        HashSet<string> names = [.. Failures.Entries.Where(step => !step.Value.Continued).Select(step => step.Name)];
        names.UnionWith(Attempts.Entries.Select(step => step.Name));
        return names.Count == 0 ? null : WithoutHistory(names);
    }

    public JsonText ToJson() => new(Serialize().WrittenSpan);

    /// <summary>Returns the JSON Patch that turns an earlier document into this one.</summary>
    public JsonText ToPatch(ResumeDocument earlier) => new(Serialize(earlier).WrittenSpan);

    public int CountBytes() => Serialize().WrittenCount;

    private static ResumeDocument WithSection(ResumeDocument document, JsonProperty member)
    {
        ResumeJson types = ResumeJson.Default;
        return member.Name switch
        {
            "steps" => document with { Steps = Read(value => new JsonText(value.GetRawText())) },
            "cursors" => document with { Cursors = Read(value => new JsonText(value.GetRawText())) },
            "waits" => document with { Waits = Read(value => value.Deserialize(types.StoredWait)) },
            "failures" => document with { Failures = Read(value => value.Deserialize(types.StoredFailure)) },
            "attempts" => document with { Attempts = Read(value => value.Deserialize(types.Int32)) },
            "order" => document with { Order = Read(value => value.Deserialize(types.Int32)) },
            "holds" => document with { Holds = Read(value => value.Deserialize(types.Int64Array)) },
            "sleeps" => document with { Sleeps = Read(value => value.Deserialize(types.Int64)) },
            "receives" => document with { Receives = Read(value => value.Deserialize(types.StoredReceive)) },
            "contains" => document with { Contains = Read(value => value.Deserialize(types.StringArray)) },
            "after" => document with { After = Read(value => value.Deserialize(types.Int32)) },
            _ => throw new JsonException(),
        };

        Section<T> Read<T>(Func<JsonElement, T?> read) => Section<T>.Read(member.Value, read);
    }

    public ResumeDocument WithoutHistory(HashSet<string> names) =>
        this with
        {
            Failures = Failures.Without(names.Contains),
            Attempts = Attempts.Without(names.Contains),
            Holds = Holds.Without(names.Contains),
            Order = Order.Without(names.Contains),
        };

    /// <summary>Writes the document or, given an earlier one, the patch from that.</summary>
    private ArrayBufferWriter<byte> Serialize(ResumeDocument? earlier = null)
    {
        var buffer = new ArrayBufferWriter<byte>();
        using var json = new Utf8JsonWriter(buffer, WriterOptions);
        if (earlier is null)
            json.WriteStartObject();
        else
            json.WriteStartArray();
        Steps.Write(json, "steps", ResumeJson.Default.JsonText, earlier?.Steps);
        Cursors.Write(json, "cursors", ResumeJson.Default.JsonText, earlier?.Cursors);
        Waits.Write(json, "waits", ResumeJson.Default.StoredWait, earlier?.Waits);
        Failures.Write(json, "failures", ResumeJson.Default.StoredFailure, earlier?.Failures);
        Attempts.Write(json, "attempts", ResumeJson.Default.Int32, earlier?.Attempts);
        Order.Write(json, "order", ResumeJson.Default.Int32, earlier?.Order);
        Holds.Write(json, "holds", ResumeJson.Default.Int64Array, earlier?.Holds);
        Sleeps.Write(json, "sleeps", ResumeJson.Default.Int64, earlier?.Sleeps);
        Receives.Write(json, "receives", ResumeJson.Default.StoredReceive, earlier?.Receives);
        Contains.Write(json, "contains", ResumeJson.Default.StringArray, earlier?.Contains);
        After.Write(json, "after", ResumeJson.Default.Int32, earlier?.After);
        if (earlier is null)
            json.WriteEndObject();
        else
            json.WriteEndArray();
        json.Flush();
        return buffer;
    }
}

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    MaxDepth = ClientJson.MaxDepth,
    RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true
)]
[JsonSerializable(typeof(StoredWait))]
[JsonSerializable(typeof(StoredReceive))]
[JsonSerializable(typeof(StoredFailure))]
[JsonSerializable(typeof(long[]))]
[JsonSerializable(typeof(string[]))]
internal sealed partial class ResumeJson : JsonSerializerContext;
