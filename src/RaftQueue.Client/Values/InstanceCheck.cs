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
    private const string Advice = "its value changes. Make it a public property with init, or exclude it with [JsonIgnore].";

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
        return new(
            [.. info.Properties.Where(property => property.Get is not null && !IsAlwaysRestored(property))],
            [.. DataOf(info.Type).Where(field => Find(info, field) is not { } property || !IsAlwaysRestored(property))]
        );
    }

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
        return changed is not null
            ? NameOf(changed)
            : members.Fields.Where(field => IsLost(field.GetValue(value), field.GetValue(copy))).Select(NameOf).FirstOrDefault();
    }

    private static bool AgreeOn(string name, JsonElement left, JsonElement right) =>
        left.TryGetProperty(name, out JsonElement ofLeft)
            ? right.TryGetProperty(name, out JsonElement ofRight) && JsonElement.DeepEquals(ofLeft, ofRight)
            : !right.TryGetProperty(name, out _);

    /// <summary>Compares the values of a field. It does not follow references, which can lead to services and locks.</summary>
    private static bool IsLost(object? original, object? copy) =>
        (original, copy) switch
        {
            (_, JsonElement { ValueKind: not JsonValueKind.Undefined }) or (null, not string) => false,
            (_, null) => true,
            (null or string or bool or (ValueType and IFormattable), _) => !copy.Equals(original),
            (ValueType, ValueType) => IsDefault(copy) && !IsDefault(original),
            (IList left, IList right) => left.Count != right.Count
                || left.Cast<object>().Zip(right.Cast<object>(), IsLost).Contains(true),
            (IEnumerable left, IEnumerable right) => left.Cast<object>().Count() != right.Cast<object>().Count(),
            _ => false,
        };

    [UnconditionalSuppressMessage("Trimming", "IL2072", Justification = "An instance of the type exists.")]
    private static bool IsDefault(object value) =>
        RuntimeHelpers.Equals(value, RuntimeHelpers.GetUninitializedObject(value.GetType()));

    private sealed record UnverifiedMembers(JsonPropertyInfo[] Properties, FieldInfo[] Fields);
}
