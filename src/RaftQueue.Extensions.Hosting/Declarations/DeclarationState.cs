using System.Diagnostics;
using Microsoft.Extensions.Logging;
using RaftQueue.Client;

namespace RaftQueue.Extensions.Hosting;

/// <summary>Tracks whether this instance of the application has stored a declaration. Thread-safe.</summary>
internal sealed class DeclarationState(Declaration declaration, ILogger logger)
{
    private readonly TaskCompletionSource<long> _storedAt = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _answered = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile Exception? _error;

    public Declaration Declaration => declaration;

    public Task Stored => _storedAt.Task;

    /// <summary>Completes when the cluster has stored or rejected the declaration.</summary>
    public Task Answered => _answered.Task;

    /// <summary>Why the last attempt failed, or null. The health check reports it.</summary>
    public Exception? Error => _error;

    /// <summary>Returns whether the cluster rejected the content, so that repeating the request is useless.</summary>
    public static bool IsInvalid(Exception error) =>
        error is RaftQueueException { Code: "invalid_request" } or RaftQueueException { Status: 413 };

    public static bool IsRejection(Exception error) => error is RaftQueueException { Status: >= 400 and < 500 };

    /// <summary>Returns whether the declaration was known to be stored at a <see cref="Stopwatch"/> timestamp.</summary>
    public bool WasStoredAt(long timestamp) => _storedAt.Task is { IsCompleted: true } storedAt && storedAt.Result <= timestamp;

    /// <summary>Returns one attempt to store the declaration, which records its outcome and rethrows a failure.</summary>
    public Func<CancellationToken, Task> Prepare(RaftQueueClient client)
    {
        Func<CancellationToken, Task> store = declaration.Prepare(client, logger);
        return async cancellationToken =>
        {
            try
            {
                await store(cancellationToken).ConfigureAwait(false);
            }
            catch (Exception exception) when (!cancellationToken.IsCancellationRequested)
            {
                _error = exception;
                if (IsRejection(exception))
                    _answered.TrySetResult();
                throw;
            }

            _error = null;
            _storedAt.TrySetResult(Stopwatch.GetTimestamp());
            _answered.TrySetResult();
        };
    }

    public string Describe(Exception error) =>
        IsInvalid(error) ? $"The {this} is invalid: {error.Message}" : $"Cannot store the {this}: {Explain(error)}";

    /// <summary>Returns the error's message, with the remedy for a missing permission.</summary>
    public string Explain(Exception error) =>
        error is RaftQueueException { Code: "forbidden" }
            ? $"{error.Message} To declare a {declaration.Kind}, a token needs {declaration.Roles}, and a matching pattern."
            : error.Message;

    public override string ToString() => $"{declaration.Kind} \"{declaration.Name}\"";
}
