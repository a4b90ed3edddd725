using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using static RaftQueue.Client.TypeMembers;

namespace RaftQueue.Client;

/// <summary>
/// Checks each object of one type as it is written. If the reader will not assign one of its members, the object is read back,
/// and that member's JSON is compared. The values of private fields are never read.
/// </summary>
/// <remarks>
/// A private field may be a cache, so comparing it would reject an object once a method had been called. Reading every object
/// back would allocate 70 times as much as the serializer. The check therefore misses private state that no property shows, a
/// constructor that transforms its argument, and an omitted member whose initial value differs between objects.
/// </remarks>
internal sealed class InstanceCheck(JsonTypeInfo info)
{
    private const string Advice =
        "its value changes. Use a public property with init that is always written, a JsonConverter for the type, or "
        + "[JsonIgnore] if the reader does not need it.";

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

        if (t_isReadingBack)
            return;
        if (members.GetOnly is not [])
            ReadBack(value, members.GetOnly);
        foreach (OmittableMember member in members.Omittable)
        {
            if (member.IsVerified || !member.HasDefaultIn(value))
                continue;
            ReadBack(value, [member.Property]);
            member.IsVerified = true;
        }
    }

    private bool IsProxy(Type actual) => actual.Assembly.IsDynamic && actual.BaseType == info.Type;

    private UnverifiedMembers FindUnverified()
    {
        // The value may be in a member of type object, which the check of the enclosing type could not follow.
        TypeCheck.RequireWritable(info);
        if (info.Kind != JsonTypeInfoKind.Object || IsGenerated(info.Type))
            return new([], []);

        // If all fields are restored, so is whatever is computed from them. Native AOT may have removed the fields' metadata.
        bool isComplete =
            RuntimeFeature.IsDynamicCodeSupported
            && DataOf(info.Type).All(field => Find(info, field) is { } property && IsRestored(property));
        return new(
            isComplete ? [] : [.. info.Properties.Where(property => property.Get is not null && !IsRestored(property))],
            [.. info.Properties.Where(IsRestored).Where(MayBeOmitted).Select(property => new OmittableMember(property))]
        );
    }

    private bool IsRestored(JsonPropertyInfo property) =>
        property.Get is not null && IsAssigned(property) && !IsPopulated(info, property);

    private bool MayBeOmitted(JsonPropertyInfo property) =>
        property.ShouldSerialize is not null
        || info.Options.DefaultIgnoreCondition == JsonIgnoreCondition.WhenWritingDefault
        || (info.Options.DefaultIgnoreCondition == JsonIgnoreCondition.WhenWritingNull && CanBeNull(property.PropertyType));

    private static bool CanBeNull(Type type) => !type.IsValueType || Nullable.GetUnderlyingType(type) is not null;

    private void ReadBack(object value, JsonPropertyInfo[] compared)
    {
        t_isReadingBack = true;
        try
        {
            JsonElement written = JsonSerializer.SerializeToElement(value, info);
            JsonElement ofCopy = JsonSerializer.SerializeToElement(written.Deserialize(info), info);

            // A property that also changes in the original is computed from something else, such as the clock.
            JsonPropertyInfo? changed = compared.FirstOrDefault(property =>
                !AgreeOn(property.Name, written, ofCopy)
                && AgreeOn(property.Name, written, JsonSerializer.SerializeToElement(value, info))
            );
            if (changed is not null)
                throw TypeCheck.Loss($"{NameOf(info.Type)}.{NameOf(changed)}", Advice);
        }
        catch (Exception exception) when (exception is not (NotSupportedException or OutOfMemoryException))
        {
            // The original has just been written, so the copy could not be read, or one of its getters lacks data. The
            // message of a constructor or a getter may quote that data.
            throw TypeCheck.Loss(NameOf(info.Type), $"reading it back throws {exception.GetType()}.\n{exception.StackTrace}");
        }
        finally
        {
            t_isReadingBack = false;
        }
    }

    private static bool AgreeOn(string name, JsonElement left, JsonElement right) =>
        left.TryGetProperty(name, out JsonElement ofLeft)
            ? right.TryGetProperty(name, out JsonElement ofRight) && JsonElement.DeepEquals(ofLeft, ofRight)
            : !right.TryGetProperty(name, out _);

    private sealed record UnverifiedMembers(JsonPropertyInfo[] GetOnly, OmittableMember[] Omittable);

    /// <summary>
    /// A member that is omitted if it has its type's default value, so that the reader gets the value of its initializer. One
    /// object that arrives with the default shows that there is no other initial value.
    /// </summary>
    private sealed class OmittableMember(JsonPropertyInfo property)
    {
        private readonly object? _default = DefaultOf(property.PropertyType);

        public JsonPropertyInfo Property => property;

        public bool IsVerified { get; set; }

        public bool HasDefaultIn(object owner) => Equals(_default, property.Get!(owner));

        [UnconditionalSuppressMessage("Trimming", "IL2067", Justification = "A struct's default value needs no constructor.")]
        private static object? DefaultOf(Type type) => CanBeNull(type) ? null : RuntimeHelpers.GetUninitializedObject(type);
    }
}
