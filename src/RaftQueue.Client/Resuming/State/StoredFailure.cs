using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;

namespace RaftQueue.Client;

/// <summary>An exception of a step that the handler has caught, from which a later run rebuilds the exception.</summary>
/// <param name="Type">The full name of the exception's class.</param>
/// <param name="Data">The <see cref="ExceptionFields"/>.</param>
/// <param name="Next">What the handler did next, if the rebuilt exception may lead it into another branch.</param>
internal sealed record StoredFailure(
    string Type,
    string Message,
    IReadOnlyDictionary<string, JsonText>? Data = null,
    NextCall? Next = null
)
{
    public const string MayBeTrimmed =
        "A class or a field that was trimmed is not restored, and the handler's branch is checked.";

    /// <param name="isExact">Whether <see cref="Rebuild"/> restores everything except the stack trace.</param>
    public static StoredFailure Of(Exception exception, out bool isExact)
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

        // Native AOT may hide fields from reflection, so that their loss cannot be detected.
        isExact =
            RuntimeFeature.IsDynamicCodeSupported
            && exception is { InnerException: null, Data.Count: 0 }
            && failure.Rebuild() is { } rebuilt
            && rebuilt.Message == exception.Message
            && ExceptionFields.AreEqual(exception, rebuilt);
        return failure;
    }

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
                Initialize(exception, Message);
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
    private static extern void Initialize(Exception exception, string message);

    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = ".ctor")]
    private static extern void InitializeAggregate(AggregateException exception, string message);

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

/// <summary>The call that followed a caught failure.</summary>
/// <param name="FollowUps">The number of follow-up jobs that were added between the failure and the call.</param>
internal sealed record NextCall(string Key, int FollowUps = 0);
