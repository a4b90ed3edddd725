using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using RaftQueue.Client;

namespace RaftQueue.Extensions.Hosting;

/// <summary>
/// Rejects middleware that would get the scoped services of another scope than the code that it wraps. The container detects
/// only some of these cases, and only in the Development environment.
/// </summary>
internal sealed class MiddlewareRules(ServiceDescriptor[] services)
{
    /// <summary>Returns whether enqueues must pass through the middleware.</summary>
    /// <exception cref="InvalidOperationException">The middleware cannot work with this lifetime.</exception>
    public bool Check(Type middleware, ServiceLifetime lifetime)
    {
        Type[] scoped = [.. ScopedServicesOf(middleware, visited: [])];
        if (lifetime == ServiceLifetime.Singleton && scoped is [])
            return true;
        bool wrapsEnqueues = ImplementsEnqueue(middleware);
        if (wrapsEnqueues && (lifetime == ServiceLifetime.Scoped || scoped is not []))
        {
            string problem = lifetime == ServiceLifetime.Scoped ? "is scoped" : $"uses the scoped service {scoped[0]}";
            throw new InvalidOperationException(
                $"The middleware {middleware} implements EnqueueAsync, but {problem}. The client is a singleton, so an enqueue "
                    + "has no access to its caller's scope. Move EnqueueAsync to a singleton middleware, and pass it values "
                    + "such as the tenant through an AsyncLocal."
            );
        }

        if (lifetime == ServiceLifetime.Singleton)
        {
            throw new InvalidOperationException(
                $"The middleware {middleware} is a singleton, but uses the scoped service {scoped[0]}, which all jobs would "
                    + "share. Register the middleware with AddScoped."
            );
        }

        foreach (ServiceDescriptor service in services)
        {
            if (
                JobHandlers.Registration.In(service) is { IsBatch: true, Handler: { } handler }
                && ScopedServicesOf(handler, visited: []).Intersect(scoped).FirstOrDefault() is { } shared
            )
            {
                throw new InvalidOperationException(
                    $"The middleware {middleware} and the batch handler {handler} would get different instances of the scoped "
                        + $"service {shared}, because middleware runs in the scope of each job. In the handler, use a factory "
                        + "such as IDbContextFactory, or get that service from each job's Context.Services."
                );
            }
        }

        return wrapsEnqueues;
    }

    private static bool ImplementsEnqueue(Type middleware)
    {
        InterfaceMapping map = middleware.GetInterfaceMap(typeof(IJobMiddleware));
        int index = Array.FindIndex(map.InterfaceMethods, method => method.Name == nameof(IJobMiddleware.EnqueueAsync));
        return map.TargetMethods[index].DeclaringType != typeof(IJobMiddleware);
    }

    /// <summary>Returns the scoped services that a class gets through constructors. Factories cannot be inspected.</summary>
    [UnconditionalSuppressMessage(
        "Trimming",
        "IL2070",
        Justification = "The container preserves the constructors that it calls."
    )]
    private IEnumerable<Type> ScopedServicesOf(Type consumer, HashSet<Type> visited)
    {
        ParameterInfo[] parameters = visited.Add(consumer)
            ? [.. consumer.GetConstructors().SelectMany(each => each.GetParameters())]
            : [];
        foreach (ParameterInfo parameter in parameters)
        {
            bool isList = DefinitionOf(parameter.ParameterType) == typeof(IEnumerable<>);
            Type type = isList ? parameter.ParameterType.GenericTypeArguments[0] : parameter.ParameterType;
            object? key = parameter.GetCustomAttribute<FromKeyedServicesAttribute>()?.Key;
            IEnumerable<ServiceDescriptor> matches = services
                .Where(each =>
                    (each.ServiceType == type || each.ServiceType == DefinitionOf(type)) && Equals(each.ServiceKey, key)
                )
                .OrderBy(each => each.ServiceType == type);
            foreach (ServiceDescriptor match in isList ? matches : matches.TakeLast(1))
            {
                if (match.Lifetime == ServiceLifetime.Scoped)
                    yield return type;
                if (match is not { Lifetime: not ServiceLifetime.Singleton, ImplementationType: { } dependency })
                    continue;
                foreach (Type indirect in ScopedServicesOf(dependency, visited))
                    yield return indirect;
            }
        }

        static Type? DefinitionOf(Type type) => type.IsGenericType ? type.GetGenericTypeDefinition() : null;
    }
}
