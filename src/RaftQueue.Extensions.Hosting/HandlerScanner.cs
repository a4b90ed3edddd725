using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using RaftQueue.Client;

namespace RaftQueue.Extensions.Hosting;

/// <summary>Registers the handlers of an assembly through the same methods that register a single handler.</summary>
[RequiresUnreferencedCode(NeedsReflection), RequiresDynamicCode(NeedsReflection)]
internal static class HandlerScanner
{
    public const string NeedsReflection = "In trimmed or Native AOT applications, register each handler with AddJobHandler.";

    public static void Add(IServiceCollection services, Assembly assembly, string? defaultQueue, HostedWorkerOptions options)
    {
        (Type Handler, Type Contract)[] found = [.. Find(assembly)];
        if (found.Length == 0)
            throw new ArgumentException($"The assembly {assembly.FullName} has no job handlers.", nameof(assembly));
        JobHandlers.Registration[] existing =
        [
            .. services.Select(JobHandlers.Registration.In).OfType<JobHandlers.Registration>(),
        ];
        foreach ((Type handler, Type contract) in found)
        {
            Type payload = contract.GenericTypeArguments[0];
            if (existing.Any(other => other.Overrides(handler, payload)))
                continue;
            string queue = TypedJobs.QueueOf(payload)
                ?? defaultQueue
                ?? throw new ArgumentException(
                    $"The handler {handler} has no queue. Add [JobOptions(Queue = \"name\")] to {payload}, pass a default queue, "
                        + "or register this handler before calling AddJobHandlers.",
                    nameof(defaultQueue)
                );
            string method = contract.GetGenericTypeDefinition() == typeof(IJobHandler<>) ? nameof(AddSingle) : nameof(AddBatch);
            typeof(HandlerScanner)
                .GetMethod(method)!
                .MakeGenericMethod(payload, handler)
                .CreateDelegate<Action<IServiceCollection, string>>()(services, queue);
            ServiceDescriptor added = services.Last(service => JobHandlers.Registration.In(service) is not null);
            services.Remove(added);
            services.AddSingleton(JobHandlers.Registration.In(added)! with { IsScanned = true, Options = options });
        }
    }

    public static void AddSingle<TJob, THandler>(IServiceCollection services, string queue)
        where THandler : class, IJobHandler<TJob> => services.AddJobHandler<TJob, THandler>(queue);

    public static void AddBatch<TJob, THandler>(IServiceCollection services, string queue)
        where THandler : class, IBatchJobHandler<TJob> => services.AddBatchJobHandler<TJob, THandler>(queue);

    private static IEnumerable<(Type Handler, Type Contract)> Find(Assembly assembly) =>
        from type in assembly.GetTypes()
        where type is { IsClass: true, IsAbstract: false, ContainsGenericParameters: false }
        from contract in type.GetInterfaces()
        where contract.IsGenericType
        let definition = contract.GetGenericTypeDefinition()
        where definition == typeof(IJobHandler<>) || definition == typeof(IBatchJobHandler<>)
        select (type, contract);
}
