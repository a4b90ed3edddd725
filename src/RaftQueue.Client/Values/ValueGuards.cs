using System.Buffers;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace RaftQueue.Client;

/// <summary>Converters that reject the values that JSON cannot represent. The serializer adds the path to their errors.</summary>
internal static class ValueGuards
{
    private const string NotUnicode = "The text contains an unpaired surrogate, such as half of an emoji.";
    private const string NotFinite = "JSON cannot represent NaN or an infinity.";

    // IndexOfAnyInRange would box its bounds until the JIT has optimized it.
    private static readonly SearchValues<char> Surrogates = SearchValues.Create([
        .. Enumerable.Range(0xD800, 0x800).Select(code => (char)code),
    ]);

    public static JsonConverter String { get; } = new Guard<string>(JsonMetadataServices.StringConverter!, IsUnicode, NotUnicode);

    public static JsonConverter Char { get; } =
        new Guard<char>(JsonMetadataServices.CharConverter, value => !char.IsSurrogate(value), NotUnicode);

    public static JsonConverter Double { get; } =
        new Guard<double>(JsonMetadataServices.DoubleConverter, double.IsFinite, NotFinite);

    public static JsonConverter Single { get; } =
        new Guard<float>(JsonMetadataServices.SingleConverter, float.IsFinite, NotFinite);

    private static bool IsUnicode(string text)
    {
        for (ReadOnlySpan<char> rest = text; rest.IndexOfAny(Surrogates) is >= 0 and int at; rest = rest[(at + 2)..])
        {
            if (Rune.DecodeFromUtf16(rest[at..], out _, out _) != OperationStatus.Done)
                return false;
        }

        return true;
    }

    private sealed class Guard<T>(JsonConverter<T> inner, Func<T, bool> isValid, string error) : JsonConverter<T>
        where T : notnull
    {
        public override T? Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            inner.Read(ref reader, typeToConvert, options);

        public override T ReadAsPropertyName(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            inner.ReadAsPropertyName(ref reader, typeToConvert, options);

        public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options) =>
            inner.Write(writer, Validate(value), options);

        public override void WriteAsPropertyName(Utf8JsonWriter writer, T value, JsonSerializerOptions options) =>
            inner.WriteAsPropertyName(writer, Validate(value), options);

        private T Validate(T value) => isValid(value) ? value : throw new NotSupportedException(error);
    }
}
