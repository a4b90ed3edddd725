using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace RaftQueue.Client;

/// <summary>Relates the fields in which a type keeps its data to the members that the serializer knows.</summary>
[UnconditionalSuppressMessage("Trimming", "IL2070", Justification = MayBeTrimmed)]
[UnconditionalSuppressMessage("Trimming", "IL2075", Justification = MayBeTrimmed)]
internal static class TypeMembers
{
    private const string MayBeTrimmed = "InstanceCheck verifies the public members of a type whose metadata was trimmed.";

    private const BindingFlags Declared =
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    /// <summary>Returns the fields of a type and its base types, except for events and ignored members.</summary>
    public static IEnumerable<FieldInfo> DataOf(Type? type) =>
        type is null
            ? []
            : type.GetFields(Declared)
                .Where(field =>
                    !field.FieldType.IsSubclassOf(typeof(Delegate)) && !IsIgnored(field) && !IsBehindIgnoredProperty(field)
                )
                .Concat(DataOf(type.BaseType));

    /// <summary>Returns the property for which the compiler generated a field, or null.</summary>
    public static PropertyInfo? PropertyOf(FieldInfo field) =>
        field.DeclaringType!.GetProperties(Declared).FirstOrDefault(property => property.Name == NameOf(field));

    public static bool HasConstructorParameter(Type type, string name) =>
        type.GetConstructors(Declared)
            .SelectMany(constructor => constructor.GetParameters())
            .Any(parameter => string.Equals(parameter.Name, name, StringComparison.OrdinalIgnoreCase));

    public static JsonPropertyInfo? Find(JsonTypeInfo info, FieldInfo field) =>
        info.Properties.FirstOrDefault(property => NameOf(property) == NameOf(field));

    public static bool IsAssigned(JsonPropertyInfo property) =>
        property.Set is not null || property.AssociatedParameter is not null;

    public static bool IsPopulated(JsonTypeInfo info, JsonPropertyInfo property) =>
        (
            property.ObjectCreationHandling
            ?? info.PreferredPropertyObjectCreationHandling
            ?? info.Options.PreferredObjectCreationHandling
        ) == JsonObjectCreationHandling.Populate;

    /// <summary>Returns the name in the source code. The field of an automatic property is named <c>&lt;Name&gt;…</c>.</summary>
    public static string NameOf(FieldInfo field) => field.Name.TrimStart('<').Split('>')[0];

    public static string NameOf(JsonPropertyInfo property) => (property.AttributeProvider as MemberInfo)?.Name ?? property.Name;

    public static string NameOf(Type type) => IsGenerated(type) ? "$" : type.Name.Split('`')[0];

    /// <summary>Returns whether the compiler generated the type, as it does for anonymous types and iterators.</summary>
    public static bool IsGenerated(Type type) => type.Name.StartsWith('<');

    public static bool IsOfRuntime(Type type) => type.Namespace?.Split('.')[0] == "System";

    /// <summary>By convention, <c>_events</c> holds the value of <c>Events</c>.</summary>
    private static bool IsBehindIgnoredProperty(FieldInfo field) =>
        field
            .DeclaringType!.GetProperties(Declared)
            .Any(property =>
                IsIgnored(property)
                && (field.IsPublic ? "" : NameOf(field).TrimStart('_')).Equals(property.Name, StringComparison.OrdinalIgnoreCase)
            );

    private static bool IsIgnored(MemberInfo? member) =>
        member?.GetCustomAttribute<JsonIgnoreAttribute>() is { Condition: JsonIgnoreCondition.Always };
}
