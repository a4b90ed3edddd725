using System.Reflection;
using System.Runtime.CompilerServices;
using RaftQueue.Client.Administration;
using RaftQueue.Client.Leases;

namespace RaftQueue.Architecture.Tests;

/// <summary>Checks that the API which applications see stays small and regular.</summary>
public sealed class ClientApiTests
{
    private const int MaxTypes = 45;

    [Fact]
    public void TheNamespaceThatApplicationsImportIsSmall()
    {
        string[] types =
        [
            .. from project in Repository.Projects
            from type in Assembly.LoadFrom(Repository.AssemblyOf(project)).GetExportedTypes()
            where type.Namespace == "RaftQueue.Client"
            select type.Name,
        ];

        Assert.Contains("JobContext", types, StringComparer.Ordinal);
        Assert.True(types.Length <= MaxTypes, $"{types.Length} public types: {string.Join(", ", types)}");
    }

    [Theory]
    [InlineData(typeof(RaftQueueAdministrationClient))]
    [InlineData(typeof(RaftQueueLeaseClient))]
    public void OnlyTheCancellationTokenIsOptional(Type client) =>
        Assert.All(Requests(client), method =>
            Assert.Equal(typeof(CancellationToken), Assert.Single(method.GetParameters(), each => each.IsOptional).ParameterType)
        );

    /// <summary>Without a priority, the compiler reads <c>new() { … }</c> as the token of the shorter overload.</summary>
    [Fact]
    public void OverloadsWithOptionsArePreferred() =>
        Assert.All(Requests(typeof(RaftQueueAdministrationClient)), method =>
            Assert.Equal(
                method.GetParameters().Any(parameter => parameter.Name == "options"),
                method.GetCustomAttribute<OverloadResolutionPriorityAttribute>()?.Priority > 0
            )
        );

    [Fact]
    public void EveryAdministrationRequestCanBeMocked() =>
        Assert.All(Requests(typeof(RaftQueueAdministrationClient)), method => Assert.True(method.IsVirtual));

    private static IEnumerable<MethodInfo> Requests(Type client) =>
        client.GetMethods().Where(method => method.Name.EndsWith("Async", StringComparison.Ordinal));
}
