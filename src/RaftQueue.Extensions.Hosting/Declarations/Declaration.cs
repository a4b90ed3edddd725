using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using RaftQueue.Client;

namespace RaftQueue.Extensions.Hosting;

/// <summary>A schedule, a limit or a queue's settings, which every instance of the application stores after its start.</summary>
/// <param name="Kind">The noun for messages. Names are unique within a kind and a client.</param>
/// <param name="ClientName">The key of the client that stores the declaration, or null for the default client.</param>
internal abstract record Declaration(string Kind, string Name, string? ClientName)
{
    /// <summary>The roles that storing requires, as a phrase for an error message.</summary>
    public virtual string Roles => "the operate role";

    /// <summary>Returns the action that stores the declaration, which can be repeated. Sends no request.</summary>
    public abstract Func<CancellationToken, Task> Prepare(RaftQueueClient client, ILogger logger);

    /// <summary>Returns whether another declaration must be stored before this one. The relation is transitive.</summary>
    public virtual bool Follows(Declaration other) => false;

    /// <exception cref="InvalidOperationException">The name is already declared for the client.</exception>
    public IServiceCollection AddTo(IServiceCollection services)
    {
        if (
            services.Any(service =>
                service.ImplementationInstance is Declaration other
                && (other.Kind, other.Name, other.ClientName) == (Kind, Name, ClientName)
            )
        )
            throw new InvalidOperationException($"The {Kind} \"{Name}\" is declared twice.");
        services.TryAddKeyedSingleton(ClientName, (provider, _) =>
            new ClientDeclarations(
                provider.GetServices<Declaration>().Where(each => each.ClientName == ClientName),
                provider.GetRequiredService<ILogger<DeclarationWriter>>()
            )
        );
        return services.AddSingleton(this).AddLogging().AddHostedService<DeclarationWriter>();
    }
}
