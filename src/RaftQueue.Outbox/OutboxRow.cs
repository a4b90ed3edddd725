using System.Text;
using System.Text.Json;

namespace RaftQueue.Outbox;

/// <summary>A row on its way to the cluster.</summary>
internal sealed class OutboxRow
{
    /// <summary>A ref is scoped to one request, and rows share a request only by coincidence.</summary>
    public const string RefsNotAllowed =
        "A job in an outbox cannot have a ref or depend on one (#name). Use job ids in dependsOn.";

    /// <summary>How deep jobs may be nested is the cluster's to say.</summary>
    private const int MaxDepth = 1000;

    /// <summary>A relay may be away for so long between an enqueue and the deletion of its rows without making a job twice.</summary>
    private static readonly TimeSpan Window = TimeSpan.FromDays(7);

    public OutboxRow(long id, string key, string queue, string job)
    {
        Id = id;
        Key = "outbox:" + key;
        Queue = queue;
        if (queue is "" or "." or "..") Refusal = "No request can name this queue."; // such parts of an address vanish
        try
        {
            Json = WithUnique(Encoding.UTF8.GetBytes(job));
        }
        catch (Exception exception) when (exception is JsonException or InvalidOperationException) // the latter for half a surrogate pair in a name
        {
            Refusal = $"The job is no JSON object: {exception.Message}";
        }
    }

    public long Id { get; }

    /// <summary>By which the cluster knows the row again when it comes twice.</summary>
    public string Key { get; }

    public string Queue { get; }

    /// <summary>The job as it is sent.</summary>
    public byte[] Json { get; } = [];

    /// <summary>The job has a <c>unique</c> of its own, and so cannot have the relay's.</summary>
    public bool HasOwnUnique { get; private set; }

    /// <summary>The job is in the cluster.</summary>
    public bool IsEnqueued { get; set; }

    /// <summary>Why the cluster will never take it; null while that is not known.</summary>
    public string? Refusal { get; set; }

    /// <summary>
    /// Whether the property at the reader's position is a <c>ref</c>, or a <c>dependsOn</c> that contains a reference.
    /// </summary>
    private static bool UsesRefs(Utf8JsonReader reader)
    {
        if (reader.ValueTextEquals("ref"u8)) return reader.Read() && reader.TokenType != JsonTokenType.Null;
        if (!reader.ValueTextEquals("dependsOn"u8) || !reader.Read() || reader.TokenType != JsonTokenType.StartArray)
            return false;
        while (reader.Read() && reader.TokenType != JsonTokenType.EndArray)
        {
            if (reader.TokenType == JsonTokenType.String && reader.GetString() is ['#', ..]) return true;
            reader.Skip();
        }

        return false;
    }

    /// <exception cref="JsonException">It is no JSON object.</exception>
    private byte[] WithUnique(byte[] job)
    {
        var reader = new Utf8JsonReader(job, new JsonReaderOptions { MaxDepth = MaxDepth });
        reader.Read();
        if (reader.TokenType != JsonTokenType.StartObject) throw new JsonException("It is another value.");
        int start = (int)reader.BytesConsumed;
        bool isEmpty = true;
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            isEmpty = false;
            HasOwnUnique |= reader.ValueTextEquals("unique"u8);
            if (UsesRefs(reader)) Refusal ??= RefsNotAllowed;
            reader.Skip();
        }

        reader.Read(); // throws if something follows
        if (HasOwnUnique) return job;
        string unique = $$"""{"unique":{"key":{{JsonSerializer.Serialize(Key)}},"until":"window","windowMs":{{Window.TotalMilliseconds}}}{{(isEmpty ? "" : ",")}}""";
        return [.. Encoding.UTF8.GetBytes(unique), .. job.AsSpan(start)];
    }
}
