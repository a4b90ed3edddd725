using System.Globalization;

namespace RaftQueue.Sqs.Protocol;

/// <summary>
/// The fields of a request, or of a structure inside it, in either protocol. Lists and maps have a different name in each
/// protocol: <c>AttributeNames</c> in JSON is <c>AttributeName.1</c> and so on in a form. Both names are valid in
/// both protocols, because some releases of kombu mix them. Members throw <see cref="SqsException"/> for a value of the wrong
/// type.
/// </summary>
internal abstract class RequestFields
{
    /// <summary>Gets the names of the fields that have a value, without the index of a list or map.</summary>
    protected abstract IEnumerable<string> Names { get; }

    /// <summary>Returns a string field, or null if it is absent.</summary>
    public abstract string? Text(string name);

    public abstract IReadOnlyList<string> Texts(string inJson, string inForm);

    public abstract IReadOnlyList<RequestFields> Items(string inJson, string inForm);

    /// <summary>Returns a map of strings.</summary>
    public abstract IReadOnlyList<KeyValuePair<string, string>> Pairs(string inJson, string inForm);

    /// <summary>
    /// Returns a parameter that maps names to nested objects. <c>inJson</c> and <c>inForm</c> are the parameter's names in the
    /// JSON and form-encoded protocols.
    /// </summary>
    public abstract IReadOnlyList<KeyValuePair<string, RequestFields>> NamedItems(string inJson, string inForm);

    /// <summary>Throws if the request has a field that would otherwise be ignored.</summary>
    public void RejectUnknown(Func<string, bool> isKnown)
    {
        if (Names.FirstOrDefault(name => !isKnown(name)) is { } unknown)
            throw new SqsException(
                SqsError.Invalid(
                    $"The parameter {MessageText.Sanitize(unknown[..Math.Min(unknown.Length, 100)])} is not supported here."
                )
            );
    }

    public string Required(string name) =>
        Text(name) is { Length: > 0 } text ? text : throw new SqsException(SqsError.Missing(name));

    public long? Number(string name, long min, long max) => Number(name, Text(name), min, max);

    public static long? Number(string name, string? text, long min, long max)
    {
        if (text is null)
            return null;
        bool isNumber = long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long number);
        if (isNumber && number >= min && number <= max)
            return number;
        throw new SqsException(
            SqsError.Invalid(
                $"Value {text} for parameter {name} is invalid. Reason: Must be between {min} and {max}, if provided."
            )
        );
    }
}
