using Microsoft.Extensions.DependencyInjection;
using RaftQueue.Client;

namespace RaftQueue.Extensions.Hosting;

/// <summary>A schedule that was registered with <c>AddJobSchedule</c>.</summary>
/// <param name="ClientName">The key of the client that stores the schedule, or null for the default client.</param>
/// <param name="Create">Serializes the payload with the client's options, and returns the schedule.</param>
internal sealed record DeclaredSchedule(string Name, string? ClientName, Func<RaftQueueClient, NewSchedule> Create)
{
    private volatile Exception? _error;

    /// <summary>Why the last attempt to store the schedule failed, or null. The health check reports it.</summary>
    public Exception? Error
    {
        get => _error;
        set => _error = value;
    }

    public static IEnumerable<DeclaredSchedule> Of(IServiceProvider services, string? clientName) =>
        services.GetServices<DeclaredSchedule>().Where(schedule => schedule.ClientName == clientName);

    /// <summary>Returns whether the cluster rejected the schedule's content, so that repeating the request is useless.</summary>
    public static bool IsInvalid(Exception error) =>
        error is RaftQueueException { Code: "invalid_request" } or RaftQueueException { Status: 413 };

    public string Describe(Exception error) =>
        IsInvalid(error)
            ? $"The schedule \"{Name}\" is invalid: {error.Message}"
            : $"Cannot store the schedule \"{Name}\": {error.Message}";
}
