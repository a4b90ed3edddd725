using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using RaftQueue.Client;

namespace RaftQueue.Extensions.Hosting;

/// <summary>Runs handlers and enqueues inside the registered middleware, each with its own lifetime. Thread-safe.</summary>
/// <remarks>
/// The container can only create all middleware at once. Every enqueue would then create the scoped services of a handler's
/// middleware, and a <c>DbContext</c> would be created before outer middleware has set its tenant. Unless all are singletons,
/// each registration is therefore resolved separately, with its descriptor as the service key.
/// </remarks>
internal sealed class MiddlewarePipeline
{
    private readonly IServiceProvider _root;
    private readonly MiddlewareRules _rules;
    private readonly Entry[] _entries;
    private readonly bool _hasOnlySingletons;

    private MiddlewarePipeline(IServiceCollection services, IServiceProvider root)
    {
        (_root, _rules) = (root, new MiddlewareRules([.. services]));
        _entries =
        [
            .. services
                .Where(each => each.ServiceType == typeof(IJobMiddleware) && !each.IsKeyedService)
                .Select(each => new Entry(this, each)),
        ];
        _hasOnlySingletons = Array.TrueForAll(_entries, entry => entry.IsSingleton);
    }

    public static void AddTo(IServiceCollection services)
    {
        services.TryAddSingleton(root => new MiddlewarePipeline(services, root));
        // The provider that resolves a transient service also disposes it.
        services.TryAddKeyedTransient(KeyedService.AnyKey, static (provider, key) => (IJobMiddleware)(
                key switch
                {
                    ServiceDescriptor { ImplementationType: { } type } => ActivatorUtilities.CreateInstance(provider, type),
                    ServiceDescriptor { ImplementationFactory: { } factory } => factory(provider),
                    _ => null!,
                }
            ));
    }

    /// <exception cref="InvalidOperationException">A middleware violates the <see cref="MiddlewareRules"/>.</exception>
    public static MiddlewarePipeline Of(IServiceProvider services) => services.GetRequiredService<MiddlewarePipeline>();

    public Task HandleAsync(JobContext context, Func<Task> handle, CancellationToken cancellationToken) =>
        RunAsync(
            _entries,
            context.Services,
            (middleware, next) => middleware.HandleAsync(context, next, cancellationToken),
            handle
        );

    public async Task EnqueueAsync(EnqueueContext context, Func<Task> send)
    {
        // By the rules, nothing scoped is resolved here. The scope only disposes transient middleware.
        await using AsyncServiceScope? scope = _hasOnlySingletons ? null : _root.CreateAsyncScope();
        IServiceProvider services = scope?.ServiceProvider ?? _root;
        await RunAsync(
                _entries.Where(entry => entry.WrapsEnqueues(services)),
                services,
                (middleware, next) => middleware.EnqueueAsync(context, next),
                send
            )
            .ConfigureAwait(false);
    }

    private Task RunAsync(
        IEnumerable<Entry> entries,
        IServiceProvider services,
        Func<IJobMiddleware, Func<Task>, Task> call,
        Func<Task> last
    ) =>
        _hasOnlySingletons
            ? services
                .GetServices<IJobMiddleware>()
                .Reverse()
                .Aggregate(last, (next, middleware) => () => call(middleware, next))()
            : entries
                .Reverse()
                .Aggregate(last, (next, entry) =>
                {
                    IJobMiddleware? middleware = null; // Outer middleware may call `next` several times.
                    return () => call(middleware ??= entry.Resolve(services), next);
                })();

    private sealed class Entry(MiddlewarePipeline pipeline, ServiceDescriptor descriptor)
    {
        private readonly Lock _lock = new();
        private IJobMiddleware? _singleton = (IJobMiddleware?)descriptor.ImplementationInstance;

        /// <summary>Null until the class is known, which a factory reveals only with its first instance.</summary>
        private bool? _wrapsEnqueues = descriptor.ImplementationType is { } type
            ? pipeline._rules.Check(type, descriptor.Lifetime)
            : null;

        public bool IsSingleton => descriptor.Lifetime == ServiceLifetime.Singleton;

        public bool WrapsEnqueues(IServiceProvider services)
        {
            if (!IsSingleton && _wrapsEnqueues is null)
                Resolve(services);
            return IsSingleton || _wrapsEnqueues == true;
        }

        public IJobMiddleware Resolve(IServiceProvider services)
        {
            if (IsSingleton)
            {
                lock (_lock)
                    return _singleton ??= pipeline._root.GetRequiredKeyedService<IJobMiddleware>(descriptor);
            }

            IJobMiddleware middleware = services.GetRequiredKeyedService<IJobMiddleware>(descriptor);
            _wrapsEnqueues ??= pipeline._rules.Check(middleware.GetType(), descriptor.Lifetime);
            return middleware;
        }
    }
}
