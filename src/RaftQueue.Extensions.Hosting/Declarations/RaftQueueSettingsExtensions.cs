namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Extension methods that declare named limits and the settings of queues.</summary>
/// <remarks>
/// The application stores them in the background whenever it has started, and the workers that depend on them wait for that. A
/// failure is logged, fails the health check, and is retried unless the declaration is invalid. Removing a declaration, or one of
/// its fields, changes nothing in the cluster.
/// </remarks>
public static class RaftQueueSettingsExtensions
{
    /// <summary>
    /// Declares a named limit: <c>services.AddJobLimit("stripe", new() { Concurrency = 5 })</c>. Storing it needs the
    /// <c>read</c> and <c>operate</c> roles.
    /// </summary>
    /// <remarks>
    /// The limit keeps its undeclared fields, and an operator's concurrency of 0. A new limit takes them from the pattern that
    /// matches its name. The application's handlers run no job that names the limit until it is stored.
    /// </remarks>
    /// <param name="services">The service collection, in which a client must also be registered.</param>
    /// <param name="name">The name, or a pattern such as <c>customer:*</c> for a separate limit per name.</param>
    /// <param name="settings">A concurrency, a rate or both.</param>
    /// <param name="clientName">The key of the client that stores the limit, or null for the default client.</param>
    /// <exception cref="ArgumentException">The name is invalid, the settings limit nothing, or the concurrency is 0.</exception>
    /// <exception cref="InvalidOperationException">A limit with this name is already declared for the client.</exception>
    public static IServiceCollection AddJobLimit(
        this IServiceCollection services,
        string name,
        JobLimitSettings settings,
        string? clientName = null
    )
    {
        ArgumentNullException.ThrowIfNull(settings);
        if (settings is { Concurrency: null, Rate: null })
            throw new ArgumentException("A limit needs a concurrency, a rate or both.", nameof(settings));
        if (settings.Concurrency < 1)
        {
            throw new ArgumentException(
                "A declared concurrency must be at least 1, because no later declaration would raise a concurrency of 0.",
                nameof(settings)
            );
        }

        return new DeclaredLimit(QueueNames.CheckLimit(name), clientName, settings).AddTo(services);
    }

    /// <summary>
    /// Declares settings of a queue: <c>services.AddJobQueue("mail", new() { Concurrency = 5 })</c>. Storing them needs the
    /// <c>operate</c> role.
    /// </summary>
    /// <remarks>The queue keeps its undeclared settings and its pause. Its worker starts when the settings are stored.</remarks>
    /// <param name="services">The service collection, in which a client must also be registered.</param>
    /// <param name="queue">The queue name.</param>
    /// <param name="settings">The settings. A null property keeps the value in the cluster.</param>
    /// <param name="clientName">The key of the client that stores the settings, or null for the default client.</param>
    /// <exception cref="ArgumentException">The queue name is invalid.</exception>
    /// <exception cref="InvalidOperationException">The queue is already declared for the client.</exception>
    public static IServiceCollection AddJobQueue(
        this IServiceCollection services,
        string queue,
        QueueSettings settings,
        string? clientName = null
    )
    {
        ArgumentNullException.ThrowIfNull(settings);
        return new DeclaredQueue(QueueNames.Check(queue), clientName, settings).AddTo(services);
    }
}
