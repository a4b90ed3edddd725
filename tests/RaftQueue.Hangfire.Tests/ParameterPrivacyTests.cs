using System.Net.Http.Headers;
using Hangfire.Common;
using Hangfire.Server;
using Hangfire.States;
using RaftQueue.Client;
using RaftQueue.Client.Administration;
using RaftQueue.Client.Leases;

namespace RaftQueue.Hangfire.Tests;

/// <summary>The parameters that a run sets need the same permission as the payload.</summary>
[Collection(HangfireCollection.Name)]
public sealed class ParameterPrivacyTests(Cluster cluster)
{
    private const string Secret = "hunter2";

    private readonly Trace _trace = new();

    private string Key => _trace.Key;

    [Theory]
    [InlineData(0, "Succeeded", $"{Secret}-3")]
    [InlineData(1, "Succeeded", $"{Secret}-3-failed")]
    [InlineData(2, "Failed", $"{Secret}-3-failed-failed")]
    public async Task OnlyATokenWithPayloadsReadsThem(int failures, string state, string expected)
    {
        await using App app = await App.StartAsync(cluster.Options, Key);
        string id = app.Client.Enqueue<SecretJob>(Key, job => job.Run(failures, null!));
        string child = app.Client.ContinueJobWith<Jobs>(id, Key, jobs => jobs.Say(Key, "child"));
        await app.WaitForAsync(id, state);
        await cluster.WaitForAsync(child, job => job.IsFinished);
        Assert.Equal($"\"{expected}\"", app.Read(connection => connection.GetJobParameter(id, "Session")));

        using var http = new HttpClient { BaseAddress = cluster.Options.Servers[0] };
        RaftQueueClientOptions reader = await cluster.WithTokenAsync(new(Key, [TokenRole.Read], [Key]));
        http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Bearer", reader.Token);
        foreach (string path in (string[])[$"jobs/{id}", $"jobs/{child}", $"jobs?queue={Key}"])
            Assert.DoesNotContain(Secret, await http.GetStringAsync($"/v1/{path}"), StringComparison.Ordinal);
        Assert.DoesNotContain(
            id,
            await http.GetStringAsync($"/v1/jobs?queue={Key}&errorContains={Secret}"),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task ThoseInTheErrorOfAnEarlierReleaseOutlastLaterAttempts()
    {
        string id;
        await using (App producer = await App.StartAsync(cluster.Options))
            id = producer.Client.Enqueue<Jobs>(Key, jobs => jobs.Fail(Key, 1, null!));
        JobInfo leased = Assert.Single(await cluster.Admin.Leases.LeaseAsync(new LeaseRequest([Key])));
        const string Error = "Out of stock.\nJob parameters: {\"Note\":\"7\",\"RetryCount\":\"1\"}";
        await cluster.Admin.Leases.NackAsync(new Nack(leased.Lease!.Token!, Error) { Delay = TimeSpan.Zero });

        await using App app = await App.StartAsync(cluster.Options, Key);
        await app.WaitForAsync(id, "Succeeded");
        Assert.Equal(("retry 1, retry 2", "7"), (_trace.ToString(), app.Read(each => each.GetJobParameter(id, "Note"))));
    }

    [Fact]
    public async Task AFailedRecurringJobStillMovesToTheDeadLetterQueue()
    {
        await cluster.Admin.Administration.PutQueueAsync(Key, new() { DeadLetterQueue = $"{Key}-dead" });
        await using App app = await App.StartAsync(cluster.Options, Key);
        app.Recurring.AddOrUpdate<Jobs>(Key, Key, jobs => jobs.FailWithoutRetry(Key), "* * * * * *");
        await Eventually.TrueAsync(() => app.Storage.GetMonitoringApi().Queues().Any(queue => queue.Name == $"{Key}-dead"));
        app.Recurring.RemoveIfExists(Key);
    }

    public sealed class SecretJob
    {
        [MarkFailure, AutomaticRetry(Attempts = 1, DelaysInSeconds = [0])]
        public void Run(int failures, PerformContext context)
        {
            int retries = context.GetJobParameter<int>("RetryCount");
            for (int write = 1; retries == 0 && write <= 3; write++)
                context.SetJobParameter("Session", $"{Secret}-{write}");
            if (retries < failures)
                throw new InvalidOperationException("Out of stock.");
        }
    }

    /// <summary>Changes the parameter after the method has returned, so that only the outcome can save it.</summary>
    private sealed class MarkFailureAttribute : JobFilterAttribute, IElectStateFilter
    {
        public void OnStateElection(ElectStateContext context)
        {
            if (context.CandidateState is FailedState)
                context.SetJobParameter("Session", $"{context.GetJobParameter<string>("Session")}-failed");
        }
    }
}
