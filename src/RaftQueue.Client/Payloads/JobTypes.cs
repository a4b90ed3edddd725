using System.Collections;
using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Serialization;

namespace RaftQueue.Client;

/// <summary>Maps the .NET type of a payload to the <see cref="JobSettings.Type"/> of its job.</summary>
public static class JobTypes
{
    internal const int MaxLength = 128;
    private const int HashLength = 16;

    private static readonly ConcurrentDictionary<Type, string?> Names = new();
    private static readonly ConcurrentDictionary<Type, Dictionary<string, Type>> DerivedTypes = new();

    /// <summary>
    /// Returns the job type name for a payload type: the name from <see cref="JobTypeAttribute"/>, or else the full name in C#
    /// notation, such as <c>Shop.SendInvoice.Command</c> or <c>Shop.Sync&lt;Shop.Invoice&gt;</c>. Arrays and .NET collections are
    /// named after their elements: <c>Shop.Invoice[]</c>. A name of more than 128 characters is truncated and ends with a hash.
    /// The name depends on the type alone, so all processes agree on it.
    /// </summary>
    /// <returns>
    /// The name, or null for anonymous types and for types composed only of built-in .NET types, such as <c>string</c> or
    /// <c>List&lt;int&gt;</c>.
    /// </returns>
    public static string? NameOf(Type type) =>
        Names.GetOrAdd(type, static type => HasName(type) ? Shorten(Format(Nullable.GetUnderlyingType(type) ?? type)) : null);

    /// <summary>
    /// Returns the type that a payload is named after and serialized as. This is its runtime type, except that a dynamic proxy is
    /// replaced by its base type, and a built-in or compiler-generated type by the declared type, unless that is <c>object</c>.
    /// </summary>
    internal static Type TypeOf<T>(T payload)
    {
        Type type = payload?.GetType() ?? typeof(T);
        if (type == typeof(T))
            return type;

        // A proxy, such as a lazy-loading entity, has a generated name that no handler can be registered for.
        while (type.Assembly.IsDynamic && type.BaseType is { } proxied)
            type = proxied;
        return IsUserDefined(type) || typeof(T) == typeof(object) ? type : typeof(T);
    }

    /// <summary>
    /// Returns the derived types that a base type lists with <see cref="JsonDerivedTypeAttribute"/>, keyed by their job type
    /// names.
    /// </summary>
    internal static IReadOnlyDictionary<string, Type> DerivedTypesOf(Type type) =>
        DerivedTypes.GetOrAdd(type, static type =>
            type.GetCustomAttributes<JsonDerivedTypeAttribute>(inherit: false)
                .Select(attribute => attribute.DerivedType)
                .Where(derived => derived != type && HasName(derived))
                .ToDictionary(derived => NameOf(derived)!, StringComparer.Ordinal)
        );

    /// <summary>Returns whether a payload is an array or .NET collection whose items could each be a typed job.</summary>
    internal static bool IsListOfJobs<T>(T payload)
    {
        if (payload is not IEnumerable || ElementOf(TypeOf(payload)) is not { } element)
            return false;
        return element == typeof(object) && payload is IReadOnlyCollection<object?> { Count: > 0 } items
            ? items.All(item => item is not null && IsJob(item.GetType()))
            : IsJob(element);

        static bool IsJob(Type type) => ElementOf(type) is { } inner ? IsJob(inner) : IsUserDefined(type) && !type.IsEnum;
    }

    private static bool HasName(Type type) =>
        IsUserDefined(type)
        || (ElementOf(type) is { } element ? HasName(element) : !IsGenerated(type) && type.GenericTypeArguments.Any(HasName));

    private static bool IsUserDefined(Type type) =>
        !type.IsArray
        && type != typeof(JsonText)
        && !IsGenerated(type)
        && type.Namespace is not "System"
        && type.Namespace?.StartsWith("System.", StringComparison.Ordinal) != true;

    private static bool IsGenerated(Type type) => type.IsDefined(typeof(CompilerGeneratedAttribute), inherit: false);

    /// <summary>
    /// Returns the element type of an array or .NET collection, or null for any other type. Collections with the same element
    /// type serialize to the same JSON, so they share a job type name.
    /// </summary>
    [UnconditionalSuppressMessage(
        "Trimming",
        "IL2070",
        Justification = "The serializer enumerates the payload, which preserves the interface."
    )]
    private static Type? ElementOf(Type type) =>
        type == typeof(string) || IsUserDefined(type)
            ? null
            : type.GetInterfaces()
                .Prepend(type)
                .FirstOrDefault(candidate =>
                    candidate.IsGenericType && candidate.GetGenericTypeDefinition() == typeof(IEnumerable<>)
                )
                ?.GenericTypeArguments.FirstOrDefault(element => element != type);

    private static string Format(Type type) =>
        ElementOf(type) is { } element ? Format(element) + "[]" : Format(type, type.GenericTypeArguments);

    /// <summary>
    /// Formats a type name in C# notation. For a nested type, <paramref name="arguments"/> starts with the type arguments of its
    /// declaring types.
    /// </summary>
    private static string Format(Type type, Type[] arguments)
    {
        if (type.GetCustomAttribute<JobTypeAttribute>(inherit: false) is { } attribute)
            return attribute.Name + Format(arguments);
        int outerCount = type.DeclaringType?.GetGenericArguments().Length ?? 0;
        string? scope = type.DeclaringType is { } outer ? Format(outer, arguments[..outerCount]) : type.Namespace;
        string name = type.Name.Split('`')[0] + Format(arguments[outerCount..]);
        return scope is null ? name : $"{scope}.{name}";
    }

    private static string Format(Type[] arguments) =>
        arguments.Length == 0 ? "" : $"<{string.Join(',', arguments.Select(Format))}>";

    private static string Shorten(string name)
    {
        if (name.Length <= MaxLength)
            return name;
        string hash = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(name)))[..HashLength];
        int kept = MaxLength - HashLength - 1;
        return $"{name[..(char.IsHighSurrogate(name[kept - 1]) ? kept - 1 : kept)]}~{hash}";
    }
}
