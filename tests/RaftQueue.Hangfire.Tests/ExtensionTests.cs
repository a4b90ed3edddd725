using System.Reflection;
using System.Reflection.Emit;
using Hangfire.States;
using Microsoft.Extensions.Logging;
using RaftQueue.Client;

namespace RaftQueue.Hangfire.Tests;

/// <summary>Tests extensions and filters that keep their own data in the storage.</summary>
[Collection(HangfireCollection.Name)]
public sealed class ExtensionTests(Cluster cluster)
{
    private readonly Trace _trace = new();

    /// <summary>The key of the trace, which also serves as the name of the test's own queue.</summary>
    private string Key => _trace.Key;

    [Theory]
    [InlineData("Hangfire.Console.States.ConsoleApplyStateFilter", "UseConsole()")]
    [InlineData("Hangfire.Tags.States.TagsCleanupStateFilter", "UseTags()")]
    [InlineData("Hangfire.JobsLogger.Server.JobsLoggerFilter", "UseJobsLogger()")]
    public async Task AKnownExtensionStopsTheStartAndIsNamed(string filterType, string line)
    {
        object filter = CreateFilter(filterType);
        Exception error = await Assert.ThrowsAsync<NotSupportedException>(async () =>
        {
            await using App app = await App.StartAsync(services =>
                services
                    .AddHangfire(config => config.UseRaftQueueStorage(cluster.Options).UseFilter(filter))
                    .AddRaftQueueHangfireServer(options => options.Queues = [Key])
            );
        });
        Assert.Contains($"Remove {line}", error.Message, StringComparison.Ordinal);

        // An application without a server runs no code of the storage between its configuration and its first call.
        await using App client = await App.StartAsync(services =>
            services.AddHangfire(config => config.UseRaftQueueStorage(cluster.Options).UseFilter(filter))
        );
        error = Assert.Throws<BackgroundJobClientException>(() => client.Client.Enqueue<Jobs>(Key, jobs => jobs.Say(Key, "")));
        Assert.Contains($"Remove {line}", error.GetBaseException().Message, StringComparison.Ordinal);
        Assert.Null(await cluster.Admin.Administration.GetQueueAsync(Key));
        Assert.Throws<NotSupportedException>(() => new RaftQueueStorage(cluster.Admin));
    }

    [Theory]
    [InlineData("performed", 0)]
    [InlineData("elect Succeeded", 0)]
    [InlineData("apply Succeeded", 0)]
    [InlineData("unapply Processing", 1)]
    [InlineData("elect Failed", 1)]
    public async Task AnUnsupportedCallAfterARunIsLoggedAndDoesNotChangeTheOutcome(string when, int failures)
    {
        await using App app = await App.StartAsync(cluster.Options, Key);
        string id = app.Client.Enqueue<Jobs>(Key, jobs => jobs.Counted(Key, when, failures, null!));
        string child = app.Client.ContinueJobWith<Jobs>(id, Key, jobs => jobs.Say(Key, "child"));
        JobInfo job = await cluster.WaitForAsync(id, job => job.IsFinished);
        Assert.Equal((JobState.Succeeded, failures + 1), (job.State, job.Attempt));
        await app.WaitForAsync(child, "Succeeded");
        Assert.Contains(app.Log.From(LogLevel.Error), line =>
            line.Text.Contains(nameof(CountAttribute), StringComparison.Ordinal)
        );
    }

    [Theory]
    [InlineData("apply Processing")]
    [InlineData("unapply Scheduled")]
    public async Task AnUnsupportedCallBeforeARunFailsTheJobWithoutBeingRepeated(string when)
    {
        await using App app = await App.StartAsync(cluster.Options, Key);
        string id = app.Client.Schedule<Jobs>(jobs => jobs.Counted(Key, when, 0, null!), TimeSpan.Zero);
        JobInfo job = await cluster.WaitForAsync(id, job => job.IsFinished);
        Assert.Equal((JobState.Dead, "counting"), (job.State, _trace.ToString()));
        Assert.Contains("my-counter", job.Error, StringComparison.Ordinal);
    }

    /// <summary>Creates a filter with the type name of an extension's filter, which is all that the storage inspects.</summary>
    private static object CreateFilter(string typeName) =>
        Activator.CreateInstance(
            AssemblyBuilder
                .DefineDynamicAssembly(new AssemblyName(typeName), AssemblyBuilderAccess.Run)
                .DefineDynamicModule(typeName)
                .DefineType(typeName, TypeAttributes.Public, typeof(PassiveFilter))
                .CreateType()
        )!;

    public class PassiveFilter : IElectStateFilter
    {
        public void OnStateElection(ElectStateContext context) { }
    }
}
