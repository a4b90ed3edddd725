namespace RaftQueue.Sqs.Protocol;

/// <summary>
/// Writes the fields of an SQS response as JSON or XML, matching the request's protocol. Methods for lists and maps take both a
/// JSON and an XML field name, because the names differ. Empty lists and maps are omitted.
/// </summary>
internal abstract class ReplyWriter
{
    public abstract void Text(string name, string value);

    public abstract void Number(string name, long value);

    public abstract void Flag(string name, bool value);

    public abstract void Texts(string inJson, string inXml, IEnumerable<string> values);

    /// <summary>Writes a map of strings.</summary>
    public abstract void Pairs(string inJson, string inXml, IReadOnlyCollection<KeyValuePair<string, string>> pairs);

    public abstract void Items<T>(string inJson, string inXml, IReadOnlyCollection<T> items, Action<ReplyWriter, T> write);

    /// <summary>Writes a map of structures.</summary>
    public abstract void NamedItems<T>(
        string inJson,
        string inXml,
        IReadOnlyCollection<KeyValuePair<string, T>> items,
        Action<ReplyWriter, T> write
    );

    public void TextIfAny(string name, string? value)
    {
        if (value is not null)
            Text(name, value);
    }
}
