using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization;

namespace RaftQueue.Client;

/// <summary>An exception of a step that the handler has caught, from which a later run rebuilds the exception.</summary>
/// <param name="Type">The full name of the exception's class.</param>
/// <param name="Data">The <see cref="ExceptionFields"/>.</param>
/// <param name="Lost">The names of what <see cref="Rebuild"/> does not restore, apart from the stack trace.</param>
/// <param name="Optional">The keys of stored steps that a run need not reach. One failure holds them for all others.</param>
/// <param name="Overlapped">Whether the step ran concurrently, so that its failure may be stored without being caught.</param>
internal sealed record StoredFailure(
    string Type,
    string Message,
    IReadOnlyDictionary<string, JsonText>? Data = null,
    StoredFailure? Cause = null,
    string[]? Lost = null,
    string[]? Optional = null,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] bool Overlapped = false
)
{
    public const string MayBeTrimmed =
        "A class or a field that was trimmed is not restored, and the handler's branch is checked.";

    public static StoredFailure Of(Exception exception, int maxCauses = 2)
    {
        Type type = exception.GetType();
        var failure = new StoredFailure(type.ToString(), Message: "", ExceptionFields.Read(exception));

        // Classes such as ArgumentException append their fields to the message, and will do so again.
        string message = exception.Message;
        if (
            failure.Rebuild(type)?.Message is { } suffix
            && message != suffix
            && message.EndsWith(suffix, StringComparison.Ordinal)
        )
            message = message[..^suffix.Length];
        failure = failure with { Message = ResumeDocument.Truncate(message) };
        if (maxCauses > 0 && exception is { InnerException: { } inner } and not AggregateException)
            failure = failure with { Cause = Of(inner, maxCauses - 1) };
        string[] lost = [.. failure.FindLost(exception)];
        return lost.Length > 0 ? failure with { Lost = lost } : failure;
    }

    /// <summary>Returns what a rebuilt exception lacks. This process may not have the classes that the storing one had.</summary>
    public string[] LostIn(Exception? rebuilt) =>
        rebuilt is null ? ["class"]
        : Cause?.LostIn(rebuilt.InnerException).Length > 0 ? [.. (Lost ?? []).Union(["cause"], StringComparer.Ordinal)]
        : Lost ?? [];

    /// <summary>Returns the exception, or null if its class is not loaded or is unusable without the lost fields.</summary>
    /// <param name="type">The class, if it is known. Its constructors do not run.</param>
    [UnconditionalSuppressMessage("Trimming", "IL2067", Justification = MayBeTrimmed)]
    [UnconditionalSuppressMessage("Trimming", "IL2072", Justification = MayBeTrimmed)]
    public Exception? Rebuild(Type? type = null)
    {
        try
        {
            type ??= FindClass();
            if (type is null)
                return null;
            var exception = (Exception)RuntimeHelpers.GetUninitializedObject(type);
            if (exception is AggregateException aggregate)
                InitializeAggregate(aggregate, Message);
            else
                Initialize(exception, Message, Cause?.Rebuild());
            ExceptionFields.Write(exception, Data);

            // Loggers and the worker use these members, whose overrides may depend on a field that was not stored.
            return exception.Message is null || exception.ToString() is null ? null : exception;
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            return null;
        }
    }

    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = ".ctor")]
    private static extern void Initialize(Exception exception, string message, Exception? cause);

    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = ".ctor")]
    private static extern void InitializeAggregate(AggregateException exception, string message);

    private IEnumerable<string> FindLost(Exception original)
    {
        if (Rebuild() is not { } rebuilt || rebuilt.GetType() != original.GetType())
        {
            yield return "class";
            yield break;
        }

        foreach (string field in ExceptionFields.Differences(original, rebuilt))
            yield return field;
        if (rebuilt.Message != original.Message)
            yield return "message";
        if (original.Data.Count > 0)
            yield return nameof(original.Data);
        if (original.InnerException is not null && Cause is not { Lost: null })
            yield return "cause";

        // Native AOT may hide fields from reflection, so that their loss cannot be detected.
        if (!RuntimeFeature.IsDynamicCodeSupported)
            yield return "trimmed fields";
    }

    /// <summary>A name with a comma is not looked up, because it could name an assembly, which would then be loaded.</summary>
    [UnconditionalSuppressMessage("Trimming", "IL2026", Justification = MayBeTrimmed)]
    private Type? FindClass() =>
        Type.Contains(',', StringComparison.Ordinal)
            ? null
            : AppDomain
                .CurrentDomain.GetAssemblies()
                .Select(assembly => assembly.GetType(Type))
                .FirstOrDefault(typeof(Exception).IsAssignableFrom);
}
