using System.Diagnostics.CodeAnalysis;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace RaftQueue.Client;

/// <summary>
/// A JSON value that is stored as its original text, so that large integers, <c>1.0</c>, key order and duplicate keys pass
/// through the queue unchanged. The default value is JSON <c>null</c>.
/// </summary>
[JsonConverter(typeof(JsonTextConverter))]
public readonly record struct JsonText
{
    internal const string NeedsReflection =
        "In trimmed or Native AOT applications, use the overload that accepts a JsonTypeInfo.";

    internal const string GuardedByFeatureSwitch =
        "Trimmed and Native AOT applications disable reflection-based serialization, which removes the branch that uses it.";

    private static readonly UTF8Encoding StrictUtf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    // A string, a Utf8Text, a DefaultPayload, or null for the default value.
    private readonly object? _text;

    /// <summary>Wraps text that is already known to be exactly one JSON value.</summary>
    internal JsonText(string text) => _text = text;

    /// <summary>Copies UTF-8 text that is already known to be exactly one JSON value.</summary>
    internal JsonText(ReadOnlySpan<byte> utf8) => _text = new Utf8Text(utf8.ToArray());

    private JsonText(DefaultPayload payload) => _text = payload;

    /// <summary>Gets the JSON text.</summary>
    public string Text => _text?.ToString() ?? "null";

    /// <summary>Gets whether the value is JSON <c>null</c>.</summary>
    public bool IsNull => _text is Utf8Text utf8 ? "null"u8.SequenceEqual(utf8.Bytes) : Text == "null";

    /// <summary>Creates a JSON string that contains the given text.</summary>
    /// <exception cref="ArgumentException">The text contains an unpaired surrogate.</exception>
    public static JsonText FromString(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        _ = StrictUtf8.GetByteCount(text);
        return new JsonText(JsonSerializer.Serialize(text, ClientJson.Relaxed.String));
    }

    /// <summary>
    /// The default serializer options: camelCase, as in web APIs. Like <c>required</c> members, constructor parameters that are
    /// not nullable and have no default must be present, so that a payload of another type causes an error instead of an object
    /// with default values.
    /// </summary>
    [field: AllowNull]
    private static JsonSerializerOptions DefaultOptions
    {
        [RequiresUnreferencedCode(NeedsReflection), RequiresDynamicCode(NeedsReflection)]
        get =>
            field ??= new JsonSerializerOptions(JsonSerializerDefaults.Web)
            {
                RespectRequiredConstructorParameters = true,
                TypeInfoResolver = new DefaultJsonTypeInfoResolver { Modifiers = { MakeNullableParametersOptional } },
            };
    }

    private static void MakeNullableParametersOptional(JsonTypeInfo type)
    {
        foreach (JsonPropertyInfo property in type.Properties)
        {
            if (property.AssociatedParameter is { IsNullable: true, IsMemberInitializer: false })
                property.IsRequired = false;
        }
    }

    /// <summary>Serializes a value to JSON using reflection.</summary>
    /// <exception cref="NotSupportedException">The value would lose data. The message names the member.</exception>
    [RequiresUnreferencedCode(NeedsReflection), RequiresDynamicCode(NeedsReflection)]
    public static JsonText From<T>(T value, JsonSerializerOptions? options = null) =>
        ValueSerializer.Write(value, GetReflectedInfo<T>(options));

    /// <summary>Serializes a value to JSON using source-generated metadata.</summary>
    /// <exception cref="NotSupportedException">The value would lose data. The message names the member.</exception>
    public static JsonText From<T>(T value, JsonTypeInfo<T> jsonTypeInfo) =>
        ValueSerializer.Write(value, ValueSerializer.WithChecks(jsonTypeInfo));

    [RequiresUnreferencedCode(NeedsReflection), RequiresDynamicCode(NeedsReflection)]
    private static JsonTypeInfo<T> GetReflectedInfo<T>(JsonSerializerOptions? options) =>
        PayloadOptions(options ?? DefaultOptions).GetTypeInfo<T>();

    /// <summary>Serializes a job's payload with the properties of its runtime type.</summary>
    internal static JsonText FromPayload<T>(T payload, JsonSerializerOptions? options)
    {
        // A serializer context need not include the declared type, such as object, if the payload has another type.
        Type type = JobTypes.TypeOf(payload);
        return PayloadOptions(options).TryGetTypeInfo(typeof(T), out JsonTypeInfo? declared)
            ? FromPayload(payload, (JsonTypeInfo<T>)declared)
            : ValueSerializer.Write(payload, GetPayloadInfo(type, options));
    }

    /// <summary>Serializes a payload with the default options, because the client that will send it is not known yet.</summary>
    internal static JsonText FromPayloadForAnyClient<T>(T payload)
    {
        (JsonText json, Type type) = (FromPayload(payload, options: null), JobTypes.TypeOf(payload));
        if (JobTypes.NameOf(type) is null)
            return json;
        return new JsonText(
            new DefaultPayload(json.Text, options => FromPayload((T)json.ToObject(GetPayloadInfo(type, null))!, options))
        );
    }

    /// <summary>Rewrites the result of <see cref="FromPayloadForAnyClient"/> with its handler's options.</summary>
    internal JsonText For(JsonSerializerOptions options) => _text is DefaultPayload payload ? payload.Rewrite(options) : this;

    /// <summary>Returns the serializer's metadata for a payload type.</summary>
    /// <exception cref="NotSupportedException">The options have no metadata for the type, and cannot use reflection.</exception>
    internal static JsonTypeInfo GetPayloadInfo(Type type, JsonSerializerOptions? options) =>
        PayloadOptions(options).TryGetTypeInfo(type, out JsonTypeInfo? info)
            ? info
            : throw new NotSupportedException(
                $"JsonSerializerOptions has no metadata for {type}. Add [JsonSerializable(typeof({type.Name}))] to its "
                    + "JsonSerializerContext."
            );

    [UnconditionalSuppressMessage("Trimming", "IL2026", Justification = GuardedByFeatureSwitch)]
    [UnconditionalSuppressMessage("AOT", "IL3050", Justification = GuardedByFeatureSwitch)]
    private static JsonSerializerOptions PayloadOptions(JsonSerializerOptions? options)
    {
        if (JsonSerializer.IsReflectionEnabledByDefault)
        {
            options ??= DefaultOptions;
            options.MakeReadOnly(populateMissingResolver: true);
            return ValueSerializer.WithChecks(options);
        }

        if (options?.TypeInfoResolver is null)
        {
            throw new NotSupportedException(
                "Reflection-based JSON serialization is disabled. Set the client's JsonSerializerOptions to the "
                    + "Options of a JsonSerializerContext that includes the payload types."
            );
        }

        options.MakeReadOnly();
        return ValueSerializer.WithChecks(options);
    }

    /// <summary>Serializes a job's payload with the properties of its runtime type, using the given metadata.</summary>
    /// <exception cref="NotSupportedException">
    /// The options of <paramref name="declared"/> have no metadata for the runtime type.
    /// </exception>
    internal static JsonText FromPayload<T>(T payload, JsonTypeInfo<T> declared)
    {
        // If a polymorphic base type lists the runtime type as a derived type, serializing as the base type writes all properties
        // and also adds the type discriminator.
        Type type = JobTypes.TypeOf(payload);
        return type == typeof(T) || declared.PolymorphismOptions?.DerivedTypes.Any(derived => derived.DerivedType == type) == true
            ? From(payload, declared)
            : ValueSerializer.Write(payload, ValueSerializer.WithChecks(declared).Options.GetTypeInfo(type));
    }

    /// <summary>Parses text that contains exactly one JSON value.</summary>
    /// <exception cref="FormatException">The text is not one valid JSON value. The message includes the position.</exception>
    public static JsonText Parse(string text) =>
        TryParse(text, out JsonText value, out string? error) ? value : throw new FormatException(error);

    /// <summary>
    /// Like <see cref="Parse"/>, but returns false instead of throwing. Whitespace around the value is removed.
    /// </summary>
    internal static bool TryParse(string text, out JsonText value, [NotNullWhen(false)] out string? error)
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

    /// <summary>Returns true and the decoded string if the value is a JSON string.</summary>
    public bool TryGetString([NotNullWhen(true)] out string? value)
    {
        value = null;
        if (!Text.StartsWith('"'))
            return false;
        value = JsonSerializer.Deserialize(Text, ClientJson.Relaxed.String);
        return value is not null;
    }

    /// <summary>Deserializes the value using reflection.</summary>
    /// <exception cref="JsonException">The JSON is not compatible with the type.</exception>
    [RequiresUnreferencedCode(NeedsReflection), RequiresDynamicCode(NeedsReflection)]
    public T? To<T>(JsonSerializerOptions? options = null) => To(GetReflectedInfo<T>(options));

    /// <summary>Deserializes the value using source-generated metadata.</summary>
    public T? To<T>(JsonTypeInfo<T> jsonTypeInfo)
    {
        try
        {
            return _text is Utf8Text utf8
                ? JsonSerializer.Deserialize(utf8.Bytes, ValueSerializer.WithChecks(jsonTypeInfo))
                : JsonSerializer.Deserialize(Text, ValueSerializer.WithChecks(jsonTypeInfo));
        }
        catch (JsonException exception) when (ValueErrors.QuotesValue(exception))
        {
            throw ValueErrors.WithoutValue(exception);
        }
    }

    internal object? ToObject(JsonTypeInfo jsonTypeInfo)
    {
        try
        {
            return _text is Utf8Text utf8
                ? JsonSerializer.Deserialize(utf8.Bytes, jsonTypeInfo)
                : JsonSerializer.Deserialize(Text, jsonTypeInfo);
        }
        catch (JsonException exception) when (ValueErrors.QuotesValue(exception))
        {
            throw ValueErrors.WithoutValue(exception);
        }
    }

    public bool Equals(JsonText other) =>
        ReferenceEquals(_text, other._text) || string.Equals(Text, other.Text, StringComparison.Ordinal);

    public override int GetHashCode() => StringComparer.Ordinal.GetHashCode(Text);

    public override string ToString() => Text;

    private sealed record DefaultPayload(string Json, Func<JsonSerializerOptions, JsonText> Rewrite)
    {
        public override string ToString() => Json;
    }

    /// <summary>
    /// Text as it was received. The deserializer reads UTF-8, so a payload is converted to a string only on request.
    /// </summary>
    private sealed class Utf8Text(byte[] bytes)
    {
        private string? _decoded;

        public ReadOnlySpan<byte> Bytes => bytes;

        public override string ToString() => _decoded ??= Encoding.UTF8.GetString(bytes);
    }
}
