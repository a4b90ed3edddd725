using System.Text;
using System.Text.Json;
using RaftQueue.Client;

namespace RaftQueue.Outbox;

/// <summary>An outbox row that is being forwarded to the cluster.</summary>
internal sealed class OutboxRow
{
    /// <summary>
    /// The error for an outbox job that refers to another job as <c>#name</c>. Such a reference is valid only within one enqueue
    /// request, and the outbox relay groups rows into requests arbitrarily.
    /// </summary>
    public const string RefsNotAllowed =
        "A job in an outbox cannot have a ref or depend on one (#name). Use job ids in dependsOn.";

    /// <summary>
    /// The maximum JSON depth when parsing a row. It is deliberately generous, because the cluster enforces the actual limit.
    /// </summary>
    private const int MaxDepth = 1000;

    /// <summary>
    /// The deduplication window. A relay may be down for this long between enqueuing a job and deleting its row without creating
    /// a duplicate.
    /// </summary>
    private static readonly TimeSpan DeduplicationWindow = TimeSpan.FromDays(7);

    public OutboxRow(long id, string key, string queue, string job)
    {
        Id = id;
        JobKey = key;
        Queue = queue;
        // The queue name becomes a URL path segment, and URL normalization would remove an empty, "." or ".." segment.
        if (queue is "" or "." or "..")
            RejectionReason = "The queue name is invalid because it cannot be used in a URL.";
        try
        {
            Json = WithUnique(Encoding.UTF8.GetBytes(job));
        }
        // InvalidOperationException is thrown for a lone surrogate in a property name.
        catch (Exception exception) when (exception is JsonException or InvalidOperationException)
        {
            RejectionReason = $"The job is not a JSON object: {exception.Message}";
        }
    }

    public long Id { get; }

    /// <summary>The <c>job_key</c> column, which unlike the id is never reused.</summary>
    public string JobKey { get; }

    /// <summary>The key by which the cluster deduplicates the row if it is sent twice.</summary>
    public string Key => "outbox:" + JobKey;

    public string Queue { get; }

    /// <summary>The job's JSON as it is sent to the cluster.</summary>
    public byte[] Json { get; } = [];

    /// <summary>
    /// Whether the application set the job's <c>unique</c> option. The relay normally adds that option to deduplicate a row that
    /// is sent twice; for such a job it uses an idempotency key instead.
    /// </summary>
    public bool HasOwnUnique { get; private set; }

    /// <summary>Whether the cluster has accepted the job.</summary>
    public bool IsEnqueued { get; set; }

    /// <summary>Why the job was permanently rejected, or null if it has not been.</summary>
    public string? RejectionReason { get; set; }

    /// <summary>
    /// Returns whether the JSON property at the reader's position names the job for other jobs in the same request (<c>ref</c>),
    /// or refers to such a name (a <c>#name</c> in <c>dependsOn</c>).
    /// </summary>
    private static bool UsesRefs(Utf8JsonReader reader)
    {
        if (reader.ValueTextEquals("ref"u8))
            return reader.Read() && reader.TokenType != JsonTokenType.Null;
        if (!reader.ValueTextEquals("dependsOn"u8) || !reader.Read() || reader.TokenType != JsonTokenType.StartArray)
            return false;
        while (reader.Read() && reader.TokenType != JsonTokenType.EndArray)
        {
            if (reader.TokenType == JsonTokenType.String && reader.GetString() is ['#', ..])
                return true;
            reader.Skip();
        }

        return false;
    }

    /// <summary>
    /// Returns the job with a <c>unique</c> option added, so that the cluster deduplicates the row if it is sent twice. A job
    /// that already has this option keeps its own.
    /// </summary>
    /// <exception cref="JsonException">The job is not a JSON object.</exception>
    private byte[] WithUnique(byte[] job)
    {
        var reader = new Utf8JsonReader(job, new JsonReaderOptions { MaxDepth = MaxDepth });
        reader.Read();
        if (reader.TokenType != JsonTokenType.StartObject)
            throw new JsonException("Found another JSON type.");
        int start = (int)reader.BytesConsumed;
        bool isEmpty = true;
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            isEmpty = false;
            HasOwnUnique |= reader.ValueTextEquals("unique"u8);
            if (UsesRefs(reader))
                RejectionReason ??= RefsNotAllowed;
            reader.Skip();
        }

        reader.Read(); // throws if there is trailing content
        if (HasOwnUnique)
            return job;
        string key = JsonSerializer.Serialize(Key, ClientJson.Default.String);
        double windowMs = DeduplicationWindow.TotalMilliseconds;
        string unique = $$"""{"unique":{"key":{{key}},"until":"window","windowMs":{{windowMs}}}{{(isEmpty ? "" : ",")}}""";
        return [.. Encoding.UTF8.GetBytes(unique), .. job.AsSpan(start)];
    }
}
