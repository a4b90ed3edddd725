namespace Aspire.Hosting;

/// <summary>A local node that <c>raftqueue dev</c> runs. Copy this file into your own AppHost.</summary>
internal sealed class RaftQueueResource(string name, string command, string workingDirectory)
    : ExecutableResource(name, command, workingDirectory),
        IResourceWithConnectionString
{
    /// <summary>The value of <c>ConnectionStrings:NAME</c> in the projects that reference this resource.</summary>
    public ReferenceExpression ConnectionStringExpression => ReferenceExpression.Create($"{new EndpointReference(this, "http")}");

    /// <summary>Provides <c>NAME_URI</c> for applications in other languages.</summary>
    public IEnumerable<KeyValuePair<string, ReferenceExpression>> GetConnectionProperties() =>
        [new("Uri", ConnectionStringExpression)];
}

internal static class RaftQueueResourceExtensions
{
    /// <summary>
    /// Adds a node on ports that Aspire chooses. Its jobs are kept between runs. The node is for development, so it is not
    /// deployed.
    /// </summary>
    /// <param name="builder">The AppHost's builder.</param>
    /// <param name="name">The name that applications pass to <c>AddRaftQueueClient</c>.</param>
    /// <param name="command">The <c>raftqueue</c> executable.</param>
    /// <param name="dataDirectory">The directory for the jobs, relative to the AppHost's project.</param>
    public static IResourceBuilder<RaftQueueResource> AddRaftQueue(
        this IDistributedApplicationBuilder builder,
        [ResourceName] string name,
        string command = "raftqueue",
        string dataDirectory = ".raftqueue"
    )
    {
        IResourceBuilder<RaftQueueResource> queue = builder
            .AddResource(new RaftQueueResource(name, command, builder.AppHostDirectory))
            .WithHttpEndpoint(name: "http")
            .WithEndpoint(name: "peer", scheme: "tcp");
        return queue
            .WithArgs("dev", "--nodes", "1", "--data", dataDirectory)
            .WithArgs("--port", queue.GetEndpoint("http").Property(EndpointProperty.TargetPort))
            .WithArgs("--peer-port", queue.GetEndpoint("peer").Property(EndpointProperty.TargetPort))
            .WithHttpHealthCheck("/healthz/ready", endpointName: "http")
            .ExcludeFromManifest();
    }
}
