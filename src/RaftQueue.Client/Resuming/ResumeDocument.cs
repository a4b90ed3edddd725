using System.Buffers;
using System.Collections.Immutable;
using System.Globalization;
using System.Text.Encodings.Web;
using System.Text.Json;

namespace RaftQueue.Client;

/// <summary>
/// The resume state of a job that uses steps, cursors or waits. The clients of all languages, the command line and the dashboard
/// share its format: <c>{"steps":{NAME:result},"cursors":{NAME:value},"waits":{NAME:{"first":0,"count":8}}}</c>. A wait
/// that has returned jobs that did not succeed also has <c>"failed":{INDEX:"dead" or "cancelled"}</c>.
/// </summary>
internal sealed record ResumeDocument
{
    public const int MaxBytes = 64 * 1024;

    private static readonly JsonWriterOptions WriterOptions = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>The results of the steps, in the order in which they finished.</summary>
    public ImmutableList<(string Name, JsonText Value)> Steps { get; init; } = [];

    public ImmutableList<(string Name, JsonText Value)> Cursors { get; init; } = [];

    /// <summary>The range of each wait in <see cref="Job.Dependencies"/>.</summary>
    public ImmutableList<StoredWait> Waits { get; init; } = [];

    /// <summary>Returns the document of a stored state, or null if the state has another format.</summary>
    public static ResumeDocument? Parse(JsonText? state)
    {
        if (state is not { IsNull: false } stored)
            return new ResumeDocument();
        using var json = JsonDocument.Parse(stored.Text, new JsonDocumentOptions { MaxDepth = ClientJson.MaxDepth });
        if (json.RootElement.ValueKind != JsonValueKind.Object)
            return null;
        var document = new ResumeDocument();
        foreach (JsonProperty member in json.RootElement.EnumerateObject())
        {
            if (member.Value.ValueKind != JsonValueKind.Object)
                return null;
            JsonProperty[] entries = [.. member.Value.EnumerateObject()];
            if (member.Name == "steps")
                document = document with { Steps = [.. entries.Select(ToValue)] };
            else if (member.Name == "cursors")
                document = document with { Cursors = [.. entries.Select(ToValue)] };
            else if (member.Name == "waits" && entries.Select(ToWait).All(wait => wait is { First: >= 0, Count: >= 0 }))
                document = document with { Waits = [.. entries.Select(entry => ToWait(entry)!)] };
            else
                return null;
        }

        return document;
    }

    public static JsonText? Find(ImmutableList<(string Name, JsonText Value)> values, string name) =>
        values.Find(entry => entry.Name == name) is { Name: not null } found ? found.Value : (JsonText?)null;

    public ResumeDocument WithCursor(string name, JsonText value) =>
        this with
        {
            Cursors = Cursors.FindIndex(cursor => cursor.Name == name) is >= 0 and int index
                ? Cursors.SetItem(index, (name, value))
                : Cursors.Add((name, value)),
        };

    /// <summary>Returns whether this document has a step that an earlier one lacks, or a different cursor.</summary>
    public bool HasProgressedSince(ResumeDocument earlier) =>
        Steps.Count > earlier.Steps.Count
        || Cursors.Exists(cursor => Find(earlier.Cursors, cursor.Name)?.Text != cursor.Value.Text);

    public JsonText ToJson() => new(Serialize().WrittenSpan);

    public int CountBytes() => Serialize().WrittenCount;

    private static (string Name, JsonText Value) ToValue(JsonProperty entry) =>
        (entry.Name, new JsonText(entry.Value.GetRawText()));

    private static StoredWait? ToWait(JsonProperty entry)
    {
        if (entry.Value.ValueKind != JsonValueKind.Object)
            return null;
        var wait = new StoredWait(entry.Name, Number("first"), Number("count"));
        if (!entry.Value.TryGetProperty("failed", out JsonElement failed))
            return wait;
        if (failed.ValueKind != JsonValueKind.Object)
            return null;
        foreach (JsonProperty job in failed.EnumerateObject())
        {
            string? state = job.Value.ValueKind == JsonValueKind.String ? job.Value.GetString() : null;
            if (state is not ("dead" or "cancelled") || !int.TryParse(job.Name, CultureInfo.InvariantCulture, out int index))
                return null;
            wait = wait with { Failed = wait.Failed.SetItem(index, state == "dead" ? JobState.Dead : JobState.Cancelled) };
        }

        return wait;

        int Number(string name) =>
            entry.Value.TryGetProperty(name, out JsonElement value)
            && value.ValueKind == JsonValueKind.Number
            && value.TryGetInt32(out int number)
                ? number
                : -1;
    }

    private static void Write(Utf8JsonWriter json, string member, ImmutableList<(string Name, JsonText Value)> values)
    {
        if (values.IsEmpty)
            return;
        json.WriteStartObject(member);
        foreach ((string name, JsonText value) in values)
        {
            json.WritePropertyName(name);
            json.WriteRawValue(value.Text, skipInputValidation: true);
        }

        json.WriteEndObject();
    }

    private ArrayBufferWriter<byte> Serialize()
    {
        var buffer = new ArrayBufferWriter<byte>();
        using var json = new Utf8JsonWriter(buffer, WriterOptions);
        json.WriteStartObject();
        Write(json, "steps", Steps);
        Write(json, "cursors", Cursors);
        Write(json, "waits", Waits.ConvertAll(wait => (wait.Name, wait.ToJson())));
        json.WriteEndObject();
        json.Flush();
        return buffer;
    }
}
