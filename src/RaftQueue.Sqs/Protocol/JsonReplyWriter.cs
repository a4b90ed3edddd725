using System.Text.Encodings.Web;
using System.Text.Json;
using RaftQueue.MessagePack;

namespace RaftQueue.Sqs.Protocol;

/// <summary>Writes responses in the AWS JSON 1.0 protocol.</summary>
internal sealed class JsonReplyWriter : ReplyWriter
{
    private const string ContentType = "application/x-amz-json-1.0";

    private static readonly JsonWriterOptions Options = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        SkipValidation = true,
    };

    private readonly Utf8JsonWriter _json;

    private JsonReplyWriter(Utf8JsonWriter json) => _json = json;

    public static SqsReply Write(string requestId, Action<ReplyWriter> write) =>
        new(200, ContentType, Object(write), [RequestId(requestId)]);

    public static SqsReply Write(string requestId, SqsError error) =>
        new(
            error.Status,
            ContentType,
            Object(reply =>
            {
                reply.Text("__type", $"com.amazonaws.sqs#{error.Name}");
                reply.Text("message", error.Message);
            }),
            // The x-amzn-query-error header carries the query protocol's error code, from which SDKs that were migrated from that
            // protocol select the exception type.
            [
                RequestId(requestId),
                KeyValuePair.Create("x-amzn-query-error", $"{error.Code};{(error.IsSenderFault ? "Sender" : "Receiver")}"),
            ]
        );

    public override void Text(string name, string value) => _json.WriteString(name, value);

    public override void Number(string name, long value) => _json.WriteNumber(name, value);

    public override void Flag(string name, bool value) => _json.WriteBoolean(name, value);

    public override void Texts(string inJson, string inXml, IEnumerable<string> values)
    {
        _json.WriteStartArray(inJson);
        foreach (string value in values)
            _json.WriteStringValue(value);
        _json.WriteEndArray();
    }

    public override void Pairs(string inJson, string inXml, IReadOnlyCollection<KeyValuePair<string, string>> pairs)
    {
        if (pairs.Count == 0)
            return;
        _json.WriteStartObject(inJson);
        foreach ((string name, string value) in pairs)
            _json.WriteString(name, value);
        _json.WriteEndObject();
    }

    public override void Items<T>(string inJson, string inXml, IReadOnlyCollection<T> items, Action<ReplyWriter, T> write)
    {
        if (items.Count == 0)
            return;
        _json.WriteStartArray(inJson);
        foreach (T item in items)
        {
            _json.WriteStartObject();
            write(this, item);
            _json.WriteEndObject();
        }

        _json.WriteEndArray();
    }

    public override void NamedItems<T>(
        string inJson,
        string inXml,
        IReadOnlyCollection<KeyValuePair<string, T>> items,
        Action<ReplyWriter, T> write
    )
    {
        if (items.Count == 0)
            return;
        _json.WriteStartObject(inJson);
        foreach ((string name, T item) in items)
        {
            _json.WriteStartObject(name);
            write(this, item);
            _json.WriteEndObject();
        }

        _json.WriteEndObject();
    }

    private static KeyValuePair<string, string> RequestId(string id) => KeyValuePair.Create("x-amzn-RequestId", id);

    private static ReadOnlyMemory<byte> Object(Action<ReplyWriter> write)
    {
        using var buffer = new PooledBuffer();
        using (var json = new Utf8JsonWriter(buffer, Options))
        {
            json.WriteStartObject();
            write(new JsonReplyWriter(json));
            json.WriteEndObject();
        }

        return buffer.Detach();
    }
}
