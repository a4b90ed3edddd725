using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Reflection;
using System.Text;

namespace RaftQueue.Client;

/// <summary>Copies the scalar fields of an exception, such as a status code, on which an exception filter may depend.</summary>
internal static class ExceptionFields
{
    private const int MaxBytes = 1024;
    private const int DefaultHResult = unchecked((int)0x80131500);
    private const string HResult = nameof(Exception.HResult);
    private const BindingFlags Declared =
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private static readonly CultureInfo Invariant = CultureInfo.InvariantCulture;

    public static Dictionary<string, JsonText>? Read(Exception exception)
    {
        Dictionary<string, JsonText> data = [];
        if (exception.HResult != DefaultHResult)
            data[HResult] = new JsonText(exception.HResult.ToString(Invariant));
        int bytes = 0;
        foreach (FieldInfo field in StorableFields(exception))
        {
            if (Format(field.GetValue(exception)) is not { } value)
                continue;
            int size = Encoding.UTF8.GetByteCount(NameOf(field) + value.Text);
            if (bytes + size <= MaxBytes && data.TryAdd(NameOf(field), value))
                bytes += size;
        }

        return data.Count > 0 ? data : null;
    }

    public static void Write(Exception exception, IReadOnlyDictionary<string, JsonText>? data)
    {
        if (data is null)
            return;
        if (data.TryGetValue(HResult, out JsonText value))
            exception.HResult = int.Parse(value.Text, Invariant);
        foreach (FieldInfo field in StorableFields(exception))
        {
            Type type = Nullable.GetUnderlyingType(field.FieldType) ?? field.FieldType;
            if (data.TryGetValue(NameOf(field), out value))
                field.SetValue(exception, Parse(value.TryGetString(out string? text) ? text : value.Text, type));
        }
    }

    /// <summary>Returns the names of the fields in which two exceptions of the same class differ.</summary>
    public static IEnumerable<string> Differences(Exception first, Exception second) =>
        AllFields(first).Where(each => !Equals(each.GetValue(first), each.GetValue(second))).Select(NameOf);

    [UnconditionalSuppressMessage("Trimming", "IL2075", Justification = StoredFailure.MayBeTrimmed)]
    private static List<FieldInfo> AllFields(Exception exception)
    {
        List<FieldInfo> fields = [];
        for (Type type = exception.GetType(); type != typeof(Exception); type = type.BaseType!)
            fields.AddRange(type.GetFields(Declared));
        return fields;
    }

    private static IEnumerable<FieldInfo> StorableFields(Exception exception) =>
        AllFields(exception)
            .Where(field => field.FieldType.IsValueType || field.FieldType == typeof(string))
            .DistinctBy(NameOf, StringComparer.Ordinal);

    /// <summary>A field that the compiler generates has the name of its property or parameter in angle brackets.</summary>
    private static string NameOf(FieldInfo field) => field.Name.TrimStart('<', '_').Split('>')[0];

    private static JsonText? Format(object? value) =>
        value switch
        {
            bool flag => new JsonText(flag ? "true" : "false"),
            int number => new JsonText(number.ToString(Invariant)),
            DateTime or DateTimeOffset => JsonText.FromString(((IFormattable)value).ToString("O", Invariant)),
            IConvertible or TimeSpan or Guid => JsonText.FromString(ResumeDocument.Truncate(Convert.ToString(value, Invariant)!)),
            _ => (JsonText?)null,
        };

    private static object Parse(string text, Type type) =>
        type.IsEnum ? Enum.Parse(type, text)
        : type == typeof(DateTime) ? DateTime.Parse(text, Invariant, DateTimeStyles.RoundtripKind)
        : type == typeof(DateTimeOffset) ? DateTimeOffset.Parse(text, Invariant)
        : type == typeof(TimeSpan) ? TimeSpan.Parse(text, Invariant)
        : type == typeof(Guid) ? Guid.Parse(text)
        : Convert.ChangeType(text, type, Invariant);
}
