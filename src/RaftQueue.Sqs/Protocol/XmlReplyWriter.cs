using System.Text;
using System.Xml;

namespace RaftQueue.Sqs.Protocol;

/// <summary>Writes XML responses for the older SQS query protocol.</summary>
internal sealed class XmlReplyWriter : ReplyWriter
{
    private const string ContentType = "text/xml";
    private const string Namespace = "http://queue.amazonaws.com/doc/2012-11-05/";

    private static readonly XmlWriterSettings Settings = new()
    {
        Encoding = new UTF8Encoding(encoderShouldEmitUTF8Identifier: false),
        // Escape line endings, because XML readers would normalize them and the body would no longer match its checksum.
        NewLineHandling = NewLineHandling.Entitize,
    };

    private readonly XmlWriter _xml;

    private XmlReplyWriter(XmlWriter xml) => _xml = xml;

    public static SqsReply Write(string action, string requestId, Action<ReplyWriter> write) =>
        Document(200, requestId, $"{action}Response", xml =>
        {
            xml.WriteStartElement($"{action}Result");
            write(new XmlReplyWriter(xml));
            xml.WriteEndElement();
            xml.WriteStartElement("ResponseMetadata");
            xml.WriteElementString("RequestId", requestId);
            xml.WriteEndElement();
        });

    public static SqsReply Write(string requestId, SqsError error) => Document(error.Status, requestId, "ErrorResponse", xml =>
        {
            xml.WriteStartElement("Error");
            xml.WriteElementString("Type", error.IsSenderFault ? "Sender" : "Receiver");
            xml.WriteElementString("Code", error.Code);
            xml.WriteElementString("Message", MessageText.Sanitize(error.Message));
            xml.WriteEndElement();
            xml.WriteElementString("RequestId", requestId);
        });

    /// <summary>Replaces invalid characters, because jobs from the HTTP API may contain text that XML cannot represent.</summary>
    public override void Text(string name, string value) => _xml.WriteElementString(name, MessageText.Sanitize(value));

    public override void Number(string name, long value) => _xml.WriteElementString(name, XmlConvert.ToString(value));

    public override void Flag(string name, bool value) => _xml.WriteElementString(name, value ? "true" : "false");

    public override void Texts(string inJson, string inXml, IEnumerable<string> values)
    {
        foreach (string value in values)
            Text(inXml, value);
    }

    public override void Pairs(string inJson, string inXml, IReadOnlyCollection<KeyValuePair<string, string>> pairs)
    {
        foreach ((string name, string value) in pairs)
        {
            _xml.WriteStartElement(inXml);
            Text(inXml == "Tag" ? "Key" : "Name", name);
            Text("Value", value);
            _xml.WriteEndElement();
        }
    }

    public override void Items<T>(string inJson, string inXml, IReadOnlyCollection<T> items, Action<ReplyWriter, T> write)
    {
        foreach (T item in items)
        {
            _xml.WriteStartElement(inXml);
            write(this, item);
            _xml.WriteEndElement();
        }
    }

    public override void NamedItems<T>(
        string inJson,
        string inXml,
        IReadOnlyCollection<KeyValuePair<string, T>> items,
        Action<ReplyWriter, T> write
    )
    {
        foreach ((string name, T item) in items)
        {
            _xml.WriteStartElement(inXml);
            Text("Name", name);
            _xml.WriteStartElement("Value");
            write(this, item);
            _xml.WriteEndElement();
            _xml.WriteEndElement();
        }
    }

    private static SqsReply Document(int status, string requestId, string root, Action<XmlWriter> write)
    {
        using var stream = new MemoryStream();
        using (var xml = XmlWriter.Create(stream, Settings))
        {
            xml.WriteStartElement(root, Namespace);
            write(xml);
            xml.WriteEndElement();
        }

        return new SqsReply(
            status,
            ContentType,
            stream.GetBuffer().AsMemory(0, (int)stream.Length),
            [KeyValuePair.Create("x-amzn-RequestId", requestId)]
        );
    }
}
