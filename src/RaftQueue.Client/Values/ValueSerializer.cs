using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace RaftQueue.Client;

/// <summary>
/// Serializes an application's values so that they arrive whole, or fails. System.Text.Json alone omits fields, and skips members
/// that it cannot set. See docs/reference/values.md.
/// </summary>
internal static class ValueSerializer
{
    private const string RejectionKey = "RaftQueue.RejectedValue";

    private static readonly ConditionalWeakTable<JsonSerializerOptions, JsonSerializerOptions> Options = [];

    // Equal options share their metadata only if they have the same resolver.
    private static readonly ConditionalWeakTable<IJsonTypeInfoResolver, CheckingResolver> Resolvers = [];

    /// <summary>Returns a copy of read-only options that includes public fields, and checks every value that it writes.</summary>
    public static JsonSerializerOptions WithChecks(JsonSerializerOptions options) =>
        options.TypeInfoResolver is CheckingResolver ? options : Options.GetValue(options, AddChecks);

    /// <summary>Returns the equivalent metadata with checks. Metadata that was built manually has no equivalent.</summary>
    public static JsonTypeInfo<T> WithChecks<T>(JsonTypeInfo<T> info) =>
        info.Options is { IsReadOnly: true, TypeInfoResolver: not CheckingResolver } options
        && options.TryGetTypeInfo(typeof(T), out JsonTypeInfo? resolved)
        && resolved == info
            ? WithChecks(options).GetTypeInfo<T>()
            : info;

    /// <exception cref="NotSupportedException">The value would lose data. The message names the member.</exception>
    public static JsonText Write<T>(T value, JsonTypeInfo info)
    {
        try
        {
            return Serialize(value, info);
        }
        catch (NotSupportedException exception)
        {
            exception.Data[RejectionKey] = true;
            throw;
        }
    }

    /// <summary>Returns whether <see cref="Write"/> threw the exception. A retry would create the same value again.</summary>
    public static bool IsRejection(Exception exception) =>
        exception is NotSupportedException && exception.Data.Contains(RejectionKey);

    private static JsonText Serialize<T>(T value, JsonTypeInfo info)
    {
        TypeCheck.RequireWritable(info);
        try
        {
            return new JsonText(
                info is JsonTypeInfo<T> typed ? JsonSerializer.Serialize(value, typed) : JsonSerializer.Serialize(value, info)
            );
        }
        catch (ArgumentException)
        {
            // The serializer's error for NaN has no path. These converters add it, but would disable NumberHandling for readers.
            var locating = new JsonSerializerOptions(info.Options) { Converters = { ValueGuards.Double, ValueGuards.Single } };
            _ = JsonSerializer.Serialize(value, locating.GetTypeInfo(info.Type));
            throw;
        }
    }

    private static JsonSerializerOptions AddChecks(JsonSerializerOptions original)
    {
        var options = new JsonSerializerOptions(original)
        {
            IncludeFields = true,
            TypeInfoResolver = Resolvers.GetValue(original.TypeInfoResolver!, static inner => new CheckingResolver(inner)),
            Converters = { ValueGuards.String, ValueGuards.Char },
        };
        options.MakeReadOnly();
        return options;
    }

    private sealed class CheckingResolver(IJsonTypeInfoResolver inner) : IJsonTypeInfoResolver
    {
        public JsonTypeInfo? GetTypeInfo(Type type, JsonSerializerOptions options)
        {
            if (type == typeof(JsonText))
                return JsonMetadataServices.CreateValueInfo<JsonText>(options, new JsonTextConverter());
            JsonTypeInfo? info = inner.GetTypeInfo(type, options);
            if (
                info is not { Kind: not JsonTypeInfoKind.None, IsReadOnly: false }
                || Nullable.GetUnderlyingType(type) is not null
            )
                return info;
            if (TypeCheck.IsEnabled)
                info.OnSerialized += new InstanceCheck(info).Run;
            if (JsonSerializer.IsReflectionEnabledByDefault && options.PropertyNamingPolicy != JsonNamingPolicy.CamelCase)
                RejectDefaultNames(info);
            return info;
        }

        /// <summary>Makes reading fail for a member that was written with the default options, and would be skipped.</summary>
        [UnconditionalSuppressMessage("Trimming", "IL2026", Justification = JsonText.GuardedByFeatureSwitch)]
        [UnconditionalSuppressMessage("AOT", "IL3050", Justification = JsonText.GuardedByFeatureSwitch)]
        private static void RejectDefaultNames(JsonTypeInfo info)
        {
            StringComparer comparer = info.Options.PropertyNameCaseInsensitive
                ? StringComparer.OrdinalIgnoreCase
                : StringComparer.Ordinal;
            HashSet<string> names = new(info.Properties.Select(property => property.Name), comparer);
            foreach (JsonPropertyInfo property in info.Properties.Where(property => property.Get is not null).ToList())
            {
                string member = TypeMembers.NameOf(property);
                string name = JsonNamingPolicy.CamelCase.ConvertName(member);
                if (property.Name != (info.Options.PropertyNamingPolicy?.ConvertName(member) ?? member) || !names.Add(name))
                    continue;
                JsonPropertyInfo misnamed = info.CreateJsonPropertyInfo(typeof(JsonText), name);
                misnamed.Set = (_, _) =>
                    throw new JsonException(
                        $"Expected \"{property.Name}\", but found \"{name}\". Write and read with the same options."
                    );
                info.Properties.Add(misnamed);
            }
        }
    }
}
