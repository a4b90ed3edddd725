using System.Globalization;
using System.Net;
using System.Text;

namespace RaftQueue.Sqs.Protocol;

/// <summary>
/// The parameters of a request in the SQS query protocol, which is a URL-encoded form. Field names are paths, such as
/// <c>MessageAttribute.1.Value.StringValue</c>.
/// </summary>
internal sealed class FormFields : RequestFields
{
    // Limits against abusive forms. A valid batch of 1,000 messages has fewer than MaxFields fields, and no valid name has more
    // than MaxParts segments. Each distinct prefix of a name takes memory, and valid names share most of theirs.
    private const int MaxFields = 50_000;
    private const int MaxParts = 8;
    private const int MaxNameBytes = 1024;
    private const int MaxPrefixes = 2 * MaxFields;

    private static readonly UTF8Encoding Utf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    private string? _text;
    private Dictionary<string, FormFields>? _parts;

    private FormFields() { }

    protected override IEnumerable<string> Names =>
        _parts?.Where(static part => part.Value is { _parts: not null } or { _text.Length: > 0 }).Select(static part => part.Key)
        ?? [];

    public static FormFields Parse(ReadOnlySpan<byte> form)
    {
        var root = new FormFields();
        int count = 0;
        int prefixes = 0;
        foreach (Range range in form.Split((byte)'&'))
        {
            ReadOnlySpan<byte> field = form[range];
            if (field.IsEmpty)
                continue;
            if (++count > MaxFields)
                throw Malformed($"The request has more than {MaxFields} fields.");
            int end = field.IndexOf((byte)'=');
            ReadOnlySpan<byte> name = end < 0 ? field : field[..end];
            if (name.Length > MaxNameBytes)
                throw Malformed($"Unknown parameter with a name of {name.Length} bytes.");
            prefixes += root.Add(Decode(name), end < 0 ? "" : Decode(field[(end + 1)..]));
            if (prefixes > MaxPrefixes)
                throw Malformed($"The request has too many fields: their names have more than {MaxPrefixes} distinct prefixes.");
        }

        return root;
    }

    /// <summary>Returns the form's action without parsing the other fields, or null if it has none.</summary>
    public static string? FindAction(ReadOnlySpan<byte> form)
    {
        foreach (Range range in form.Split((byte)'&'))
        {
            if (form[range].StartsWith("Action="u8))
                return Encoding.ASCII.GetString(form[range]["Action=".Length..]);
        }

        return null;
    }

    public override string? Text(string name) => _parts?.GetValueOrDefault(name)?._text;

    public override IReadOnlyList<string> Texts(string inJson, string inForm) =>
        [
            .. new[] { Text(inJson), Text(inForm) }.OfType<string>().Where(static unnumbered => unnumbered.Length > 0),
            .. Numbered(inJson, inForm).Select(static item => item._text ?? ""),
        ];

    public override IReadOnlyList<RequestFields> Items(string inJson, string inForm) => Numbered(inJson, inForm);

    public override IReadOnlyList<KeyValuePair<string, string>> Pairs(string inJson, string inForm) =>
        [.. Numbered(inJson, inForm).Select(item => KeyValuePair.Create(NameOf(item, inForm), item.Text("Value") ?? ""))];

    public override IReadOnlyList<KeyValuePair<string, RequestFields>> NamedItems(string inJson, string inForm) =>
        [
            .. Numbered(inJson, inForm)
                .Select(item =>
                    KeyValuePair.Create<string, RequestFields>(
                        NameOf(item, inForm),
                        item._parts?.GetValueOrDefault("Value") ?? throw new SqsException(SqsError.Missing($"{inForm}.Value"))
                    )
                ),
        ];

    private static string NameOf(FormFields item, string list) =>
        item.Text("Name") ?? item.Text("Key") ?? throw new SqsException(SqsError.Missing($"{list}.Name"));

    private IReadOnlyList<FormFields> Numbered(string inJson, string inForm) => [.. Numbered(inForm), .. Numbered(inJson)];

    /// <summary>Returns the items of a list in a form-encoded request, ordered by the index in their field names.</summary>
    private IReadOnlyList<FormFields> Numbered(string list)
    {
        if (_parts?.GetValueOrDefault(list)?._parts is not { } items)
            return [];
        return [.. items.OrderBy(item => IndexOf(item.Key)).Select(static item => item.Value)];

        int IndexOf(string key) =>
            int.TryParse(key, NumberStyles.None, CultureInfo.InvariantCulture, out int index)
                ? index
                : throw Malformed($"{list}.{key} does not have a numeric index.");
    }

    /// <summary>Adds a field, and returns the number of new prefixes in its name.</summary>
    private int Add(string path, string text)
    {
        string[] names = path.Split('.');
        if (names.Length > MaxParts)
            throw Malformed($"Unknown parameter {path[..Math.Min(path.Length, 100)]}.");
        FormFields at = this;
        int added = 0;
        foreach (string name in names)
        {
            at._parts ??= new Dictionary<string, FormFields>(StringComparer.Ordinal);
            if (!at._parts.TryGetValue(name, out FormFields? part))
            {
                at._parts.Add(name, part = new FormFields());
                added++;
            }

            at = part;
        }

        at._text = text;
        return added;
    }

    private static string Decode(ReadOnlySpan<byte> encoded)
    {
        byte[] bytes = encoded.ToArray();
        try
        {
            return Utf8.GetString(
                encoded.IndexOfAny((byte)'%', (byte)'+') < 0 ? bytes : WebUtility.UrlDecodeToBytes(bytes, 0, bytes.Length)
            );
        }
        catch (DecoderFallbackException)
        {
            throw Malformed("The request is not valid UTF-8.");
        }
    }

    private static SqsException Malformed(string message) => new(new SqsError(400, "MalformedQueryString", message));
}
