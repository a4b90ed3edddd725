using System.Diagnostics.CodeAnalysis;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace RaftQueue.Client;

/// <summary>
/// A JSON value as text, kept as it was written: big integers, <c>1.0</c>, the order of keys and duplicate keys survive a way
/// through the queue. The default value is <c>null</c>.
/// </summary>
[JsonConverter(typeof(JsonTextConverter))]
public readonly record struct JsonText
{
    internal const string NeedsReflection = "A trimmed or native program passes the JsonTypeInfo of the type.";

    private static readonly UTF8Encoding StrictUtf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    private readonly string? _text;

    /// <summary>Takes over text that is known to be one JSON value.</summary>
    internal JsonText(string text) => _text = text;

    /// <summary>The text of the value.</summary>
    public string Text => _text ?? "null";

    /// <summary>Whether the value is <c>null</c>.</summary>
    public bool IsNull => Text == "null";

    /// <summary>A JSON string that holds this text. Lone surrogates are not text and are refused.</summary>
    /// <exception cref="ArgumentException">The text holds a lone surrogate.</exception>
    public static JsonText FromString(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        _ = StrictUtf8.GetByteCount(text);
        return new JsonText(JsonSerializer.Serialize(text, ClientJson.Relaxed.String));
    }

    /// <summary>
    /// What objects are written and read with unless a program says otherwise: camelCase, as in web APIs. A constructor's parameter that is
    /// neither nullable nor has a default has to be there, as <c>required</c> members have: a job for another type is an error, and no object of
    /// zeros.
    /// </summary>
    [field: AllowNull]
    private static JsonSerializerOptions Web
    {
        [RequiresUnreferencedCode(NeedsReflection), RequiresDynamicCode(NeedsReflection)]
        get => field ??= new JsonSerializerOptions(JsonSerializerDefaults.Web)
        {
            RespectRequiredConstructorParameters = true,
            TypeInfoResolver = new DefaultJsonTypeInfoResolver { Modifiers = { LetNullablesBeAbsent } },
        };
    }

    private static void LetNullablesBeAbsent(JsonTypeInfo type)
    {
        foreach (JsonPropertyInfo property in type.Properties)
        {
            if (property.AssociatedParameter is { IsNullable: true, IsMemberInitializer: false }) property.IsRequired = false;
        }
    }

    /// <summary>Any value as JSON.</summary>
    [RequiresUnreferencedCode(NeedsReflection), RequiresDynamicCode(NeedsReflection)]
    public static JsonText From<T>(T value, JsonSerializerOptions? options = null) => new(JsonSerializer.Serialize(value, options ?? Web));

    /// <summary>A value by way of source-generated serialization.</summary>
    public static JsonText From<T>(T value, JsonTypeInfo<T> type) => new(JsonSerializer.Serialize(value, type));

    /// <summary>Serializes a job's payload with the properties of its runtime type.</summary>
    [RequiresUnreferencedCode(NeedsReflection), RequiresDynamicCode(NeedsReflection)]
    internal static JsonText FromPayload<T>(T payload, JsonSerializerOptions? options)
    {
        options ??= Web;
        options.MakeReadOnly(populateMissingResolver: true);
        return FromPayload(payload, (JsonTypeInfo<T>)options.GetTypeInfo(typeof(T)));
    }

    /// <exception cref="NotSupportedException">
    /// The options of <paramref name="declared"/> have no metadata for the runtime type.
    /// </exception>
    internal static JsonText FromPayload<T>(T payload, JsonTypeInfo<T> declared)
    {
        // The contract of a polymorphic base type writes the properties of a listed type too, and adds its discriminator.
        Type type = JobTypes.TypeOf(payload);
        return type == typeof(T) || declared.PolymorphismOptions?.DerivedTypes.Any(derived => derived.DerivedType == type) == true
            ? From(payload, declared)
            : new JsonText(JsonSerializer.Serialize(payload, declared.Options.GetTypeInfo(type)));
    }

    /// <summary>Checks that the text is exactly one JSON value.</summary>
    /// <exception cref="FormatException">It is not; the message says where.</exception>
    public static JsonText Parse(string text) =>
        TryParse(text, out JsonText value, out string? error) ? value : throw new FormatException(error);

    /// <summary>As <see cref="Parse"/>, without an exception. Space around the value is dropped.</summary>
    public static bool TryParse(string text, out JsonText value, [NotNullWhen(false)] out string? error)
    {
        ArgumentNullException.ThrowIfNull(text);
        try
        {
            using JsonDocument document = JsonDocument.Parse(text, new JsonDocumentOptions { MaxDepth = ClientJson.MaxDepth });
            value = new JsonText(document.RootElement.GetRawText());
            error = null;
            return true;
        }
        catch (Exception exception) when (exception is JsonException or ArgumentException)
        {
            value = default;
            error = exception.Message;
            return false;
        }
    }

    /// <summary>Whether the value is a JSON string, and which.</summary>
    public bool TryGetString([NotNullWhen(true)] out string? value)
    {
        value = null;
        if (!Text.StartsWith('"')) return false;
        value = JsonSerializer.Deserialize(Text, ClientJson.Relaxed.String);
        return value is not null;
    }

    /// <summary>The value as an object.</summary>
    /// <exception cref="JsonException">It does not fit the type.</exception>
    [RequiresUnreferencedCode(NeedsReflection), RequiresDynamicCode(NeedsReflection)]
    public T? To<T>(JsonSerializerOptions? options = null) => JsonSerializer.Deserialize<T>(Text, options ?? Web);

    /// <summary>The value by way of source-generated serialization.</summary>
    public T? To<T>(JsonTypeInfo<T> type) => JsonSerializer.Deserialize(Text, type);

    [RequiresUnreferencedCode(NeedsReflection), RequiresDynamicCode(NeedsReflection)]
    internal object? To(Type type, JsonSerializerOptions? options) => JsonSerializer.Deserialize(Text, type, options ?? Web);

    public bool Equals(JsonText other) => string.Equals(Text, other.Text, StringComparison.Ordinal);

    public override int GetHashCode() => StringComparer.Ordinal.GetHashCode(Text);

    public override string ToString() => Text;
}
