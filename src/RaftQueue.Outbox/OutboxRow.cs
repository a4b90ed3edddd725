using System.Security.Cryptography;
using System.Text;
using System.Text.Json;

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
    private const int MaxReasonChars = 1000;

    private string? _group;
    private bool _isEmpty = true;

    public OutboxRow(long id, string key, string queue, string job)
    {
        Id = id;
        JobKey = key;
        Queue = queue;
        if (!HasUsableQueue)
            RejectionReason = "The queue name is invalid because it cannot be used in a URL.";
        try
        {
            Json = Prepare(Encoding.UTF8.GetBytes(job));
        }
        // InvalidOperationException is thrown for a lone surrogate in a property name or in the group.
        catch (Exception exception) when (exception is JsonException or InvalidOperationException)
        {
            RejectionReason = $"The job is not a JSON object: {exception.Message}";
        }

        GroupKey = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes($"{queue}\n{_group}")), 0, 16);
    }

    public long Id { get; }

    /// <summary>The <c>job_key</c> column, which unlike the id is never reused.</summary>
    public string JobKey { get; }

    /// <summary>The key by which the cluster deduplicates the row if it is sent twice.</summary>
    public string Key => "outbox:" + JobKey;

    public string Queue { get; }

    /// <summary>The queue name becomes a URL path segment, and URL normalization would remove these segments.</summary>
    public bool HasUsableQueue => Queue is not ("" or "." or "..");

    public bool HasGroup => _group is not null;

    /// <summary>Identifies the row's group in its queue. A queue's rows without a group share one key.</summary>
    public string GroupKey { get; }

    /// <summary>The job's JSON without its key, beginning with the brace.</summary>
    public byte[] Json { get; } = [];

    /// <summary>Whether the application set the job's <c>unique</c> option.</summary>
    public bool HasOwnUnique { get; private set; }

    /// <summary>Whether the cluster has reported a conflict of this row in a batch, which earlier rows may have caused.</summary>
    public bool MayConflict { get; set; }

    /// <summary>The <c>hold</c> and <c>error</c> columns at the time of the read.</summary>
    public (string? Hold, string? Error) Stored { get; init; }

    /// <summary>Whether the row's queue or group was changed after it was held.</summary>
    public bool HasLeftItsHold => Stored.Hold is { } hold && hold != GroupKey && hold != JobKey;

    /// <summary>Whether the cluster has accepted the job.</summary>
    public bool IsEnqueued { get; set; }

    /// <summary>Why the job conflicts with the holder of its unique key, or null. Such a row holds no other rows.</summary>
    public string? Conflict
    {
        get;
        set => field = Storable(value);
    }

    /// <summary>Whether the row leaves the outbox.</summary>
    public bool IsFinished => IsEnqueued || Conflict is not null;

    /// <summary>Why the job cannot be enqueued as it is, or null.</summary>
    public string? RejectionReason
    {
        get;
        set => field = Storable(value);
    }

    /// <summary>
    /// The key under which the row is held, or null if it may be sent. It is <see cref="GroupKey"/>, or <see cref="JobKey"/> for
    /// a rejected row that belongs to no group.
    /// </summary>
    public string? Hold { get; private set; }

    /// <summary>Holds this rejected row and, if it is in a group, the later rows of that group.</summary>
    public void HoldAsRejected(bool isInGroup) => Hold = isInGroup ? GroupKey : JobKey;

    /// <summary>Holds the row behind an earlier one. Only the first held row of a group has an error.</summary>
    public void HoldBehindEarlierRow() => (Hold, RejectionReason) = (GroupKey, null);

    /// <summary>
    /// Writes the job with its <see cref="Key"/>. For a cluster without deduplication keys, that is a unique key with the same
    /// seven days. A job that already has a unique key then gets none, and needs an idempotency key.
    /// </summary>
    public void WriteJob(Stream json, bool hasDeduplicationKeys)
    {
        json.Write("{"u8);
        if (hasDeduplicationKeys || !HasOwnUnique)
        {
            json.Write(hasDeduplicationKeys ? "\"deduplicationKey\":\""u8 : "\"unique\":{\"key\":\""u8);
            json.Write(JsonEncodedText.Encode(Key).EncodedUtf8Bytes);
            json.Write(hasDeduplicationKeys ? "\""u8 : "\",\"until\":\"window\",\"windowMs\":604800000}"u8);
            json.Write(_isEmpty ? ""u8 : ","u8);
        }

        json.Write(Json.AsSpan(1));
    }

    /// <summary>A reason can quote the job. The database would refuse a long text, a NUL or a lone surrogate.</summary>
    private static string? Storable(string? reason) =>
        reason is null
            ? null
            : Encoding
                .UTF8.GetString(Encoding.UTF8.GetBytes(reason[..Math.Min(reason.Length, MaxReasonChars)]))
                .Replace('\0', ' ');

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
    /// Reads the group or the headers, if the reader is at one of these properties, and adds the start and the end of each number
    /// in them to <paramref name="quotes"/>.
    /// </summary>
    private void ReadStrings(Utf8JsonReader reader, List<int> quotes)
    {
        if (reader.ValueTextEquals("group"u8) && reader.Read())
        {
            if (reader.TokenType == JsonTokenType.String)
                _group = reader.GetString();
            else if (QuoteNumber(reader))
                _group = Encoding.UTF8.GetString(reader.ValueSpan);
        }
        else if (reader.ValueTextEquals("headers"u8) && reader.Read() && reader.TokenType == JsonTokenType.StartObject)
        {
            while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName && reader.Read())
            {
                QuoteNumber(reader);
                reader.Skip();
            }
        }

        bool QuoteNumber(Utf8JsonReader value)
        {
            if (value.TokenType == JsonTokenType.Number)
                quotes.AddRange((int)value.TokenStartIndex, (int)value.BytesConsumed);
            return value.TokenType == JsonTokenType.Number;
        }
    }

    /// <summary>
    /// Inspects the job, and returns it with each number in the group or in a header value as a string, because a number is what
    /// SQL's JSON functions make of an id column.
    /// </summary>
    /// <exception cref="JsonException">The job is not a JSON object.</exception>
    private byte[] Prepare(byte[] job)
    {
        var reader = new Utf8JsonReader(job, new JsonReaderOptions { MaxDepth = MaxDepth });
        reader.Read();
        if (reader.TokenType != JsonTokenType.StartObject)
            throw new JsonException("Found another JSON type.");
        int copied = (int)reader.TokenStartIndex;
        var quotes = new List<int>();
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            _isEmpty = false;
            HasOwnUnique |= reader.ValueTextEquals("unique"u8);
            if (UsesRefs(reader))
                RejectionReason ??= RefsNotAllowed;
            if (reader.ValueTextEquals("deduplicationKey"u8))
                RejectionReason ??= "A job in an outbox cannot have a deduplicationKey, because the relay sets it.";
            ReadStrings(reader, quotes);
            reader.Skip();
        }

        reader.Read(); // throws if there is trailing content
        using var json = new MemoryStream(job.Length + quotes.Count);
        foreach (int position in quotes)
        {
            json.Write(job.AsSpan(copied..position));
            json.Write("\""u8);
            copied = position;
        }

        json.Write(job.AsSpan(copied));
        return json.ToArray();
    }
}
