using System.Collections;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using static RaftQueue.Client.TypeMembers;

namespace RaftQueue.Client;

/// <summary>
/// Checks each object of one type as it is written. A get-only property or a private field may be derived from other members, or
/// may hold data of its own. An object that has such members is therefore read back, and they are compared.
/// </summary>
internal sealed class InstanceCheck(JsonTypeInfo info)
{
    private const string Advice =
        "its value changes. Use a public property with init that is always written, a JsonConverter for the type, or "
        + "[JsonIgnore] if the reader does not need it.";

    /// <summary>How many references the comparison of a field follows. They can form cycles.</summary>
    private const int MaxDepth = 4;

    // The members of the object that is being read back have already been checked.
    [ThreadStatic]
    private static bool t_isReadingBack;

    private UnverifiedMembers? _unverified;

    /// <exception cref="NotSupportedException">The object would lose data.</exception>
    public void Run(object value)
    {
        UnverifiedMembers members = _unverified ??= FindUnverified();
        Type actual = value.GetType();
        // A proxy, such as a lazy-loading entity, adds no data.
        if (actual != info.Type && info.Kind == JsonTypeInfoKind.Object && !IsProxy(actual))
        {
            string declared = NameOf(info.Type);
            throw TypeCheck.Loss(NameOf(actual), $"it is written as {declared}. List it on {declared} with [JsonDerivedType].");
        }

        if (members is { Properties: [], Fields: [] } || t_isReadingBack)
            return;
        t_isReadingBack = true;
        try
        {
            if (FindChanged(value, members) is { } name)
                throw TypeCheck.Loss($"{NameOf(info.Type)}.{name}", Advice);
        }
        catch (JsonException exception)
        {
            throw TypeCheck.Loss(NameOf(info.Type), exception.Message);
        }
        finally
        {
            t_isReadingBack = false;
        }
    }

    private bool IsProxy(Type actual) => actual.Assembly.IsDynamic && actual.BaseType == info.Type;

    private UnverifiedMembers FindUnverified()
    {
        // The value may be in a member of type object, which the check of the enclosing type could not follow.
        TypeCheck.RequireWritable(info);
        if (info.Kind != JsonTypeInfoKind.Object || IsGenerated(info.Type))
            return new([], []);
        FieldInfo[] fields =
        [
            .. DataOf(info.Type)
                .Where(field => Find(info, field) is not { } property || !IsAlwaysRestored(property) || IsSetByCode(property)),
        ];

        // If all fields are restored, so is whatever is computed from them. Native AOT may have removed the fields' metadata.
        if (fields is [] && RuntimeFeature.IsDynamicCodeSupported)
            return new([], []);
        return new([.. info.Properties.Where(property => property.Get is not null && !IsAlwaysRestored(property))], fields);
    }

    /// <summary>An application's constructor can transform its argument, and would do so again for the reader.</summary>
    private bool IsSetByCode(JsonPropertyInfo property) =>
        property is { Set: null, CustomConverter: null } && !IsOfRuntime(info.Type);

    /// <summary>A member that is omitted if it has its type's default value gets the value of its initializer instead.</summary>
    private bool IsAlwaysRestored(JsonPropertyInfo property) =>
        property is { Get: not null, ShouldSerialize: null }
        && IsAssigned(property)
        && !IsPopulated(info, property)
        && info.Options.DefaultIgnoreCondition == JsonIgnoreCondition.Never;

    private string? FindChanged(object value, UnverifiedMembers members)
    {
        JsonElement written = JsonSerializer.SerializeToElement(value, info);
        object copy = written.Deserialize(info)!;
        JsonElement ofCopy = JsonSerializer.SerializeToElement(copy, info);

        // A property that also changes in the original is computed from something else, such as the clock.
        JsonPropertyInfo? changed = members.Properties.FirstOrDefault(property =>
            !AgreeOn(property.Name, written, ofCopy)
            && AgreeOn(property.Name, written, JsonSerializer.SerializeToElement(value, info))
        );
        if (changed is not null)
            return NameOf(changed);
        bool Differs(FieldInfo field) => IsLost(field.GetValue(value), field.GetValue(copy), MaxDepth);
        if (!members.Fields.Any(Differs))
            return null;
        _ = copy.GetHashCode(); // An entity can cache its hash code, as serializing the copy has filled other caches.
        return members.Fields.Where(Differs).Select(NameOf).FirstOrDefault();
    }

    private static bool AgreeOn(string name, JsonElement left, JsonElement right) =>
        left.TryGetProperty(name, out JsonElement ofLeft)
            ? right.TryGetProperty(name, out JsonElement ofRight) && JsonElement.DeepEquals(ofLeft, ofRight)
            : !right.TryGetProperty(name, out _);

    /// <summary>Compares the values of a field. It does not look inside the runtime's objects, such as locks.</summary>
    private bool IsLost(object? original, object? copy, int depth) =>
        (original, copy) switch
        {
            _ when depth == 0 || ReferenceEquals(original, copy) => false,
            (_, JsonElement { ValueKind: not JsonValueKind.Undefined }) or (null, not string) => false,
            (_, null) => true,
            (null or string or bool or (ValueType and IFormattable), _) => !copy.Equals(original),
            (ValueType, ValueType) when IsDefault(copy) => !IsDefault(original),
            (IList left, IList right) => left.Count != right.Count
                || left.Cast<object>().Zip(right.Cast<object>()).Any(pair => IsLost(pair.First, pair.Second, depth - 1)),
            (IDictionary left, IDictionary right) => left.Count != right.Count
                || left.Keys.Cast<object>().Any(key => right.Contains(key) && IsLost(left[key], right[key], depth - 1)),
            (IEnumerable left, IEnumerable right) => left.Cast<object>().Count() != right.Cast<object>().Count(),
            _ => original.GetType() == copy.GetType()
                && !IsOfRuntime(copy.GetType())
                && !HasConverter(copy.GetType())
                && DataOf(copy.GetType()).Any(field => IsLost(field.GetValue(original), field.GetValue(copy), depth - 1)),
        };

    private bool HasConverter(Type type) =>
        type == typeof(JsonText)
        || type.IsDefined(typeof(JsonConverterAttribute))
        || info.Options.Converters.Any(converter => converter.CanConvert(type));

    [UnconditionalSuppressMessage("Trimming", "IL2072", Justification = "An instance of the type exists.")]
    private static bool IsDefault(object value) =>
        RuntimeHelpers.Equals(value, RuntimeHelpers.GetUninitializedObject(value.GetType()));

    private sealed record UnverifiedMembers(JsonPropertyInfo[] Properties, FieldInfo[] Fields);
}
