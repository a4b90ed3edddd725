using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftQueue.Extensions.Hosting;

namespace RaftQueue.Client.Tests;

/// <summary>Which workers, jobs and enqueues wait for a declaration that is not stored yet.</summary>
[Trait("Category", "Long")]
public sealed class DeclarationWaitTests : DeclarationFixture
{
    private readonly TaskCompletionSource _writable = new(TaskCreationOptions.RunContinuationsAsynchronously);

    [JobOptions(Queue = "typed", Limits = ["bank:typed"])]
    public sealed record Charge(int Order);

    [Fact]
    public async Task OnlyTheAffectedWorkersWaitAndNoJobRunsWithoutItsRate()
    {
        await StartNodeAsync();
        await Operator.EnqueueManyAsync([new Charge(1), new Charge(2)]);
        await Operator.EnqueueManyAsync("defaults", [1, 2]);
        await Operator.EnqueueManyAsync("own", [1, 2]);
        await Operator.EnqueueAsync("unrelated", 1);
        BeforeRequest = request =>
            request is "PUT /v1/limits/bank:*" or "PATCH /v1/queues/own" ? _writable.Task : Task.CompletedTask;
        IHost host = await StartAsync(services =>
            services
                .AddJobLimit("bank:*", new() { Rate = OnePerHour })
                .AddJobQueue("defaults", new() { Defaults = new() { Limits = ["bank:defaults"] } })
                .AddJobQueue("own", new() { Rate = OnePerHour })
                .AddJobHandler<Charge, Recorder<Charge>>()
                .AddJobHandler<int, Recorder<int>>("defaults")
                .AddJobHandler<int, Recorder<int>>("own")
                .AddJobHandler<int, Recorder<int>>("unrelated")
        );
        await UntilLoggedAsync("queue typed waits until the limit \"bank:*\" is stored");
        await UntilLoggedAsync("queue own waits until the queue \"own\" is stored");
        await UntilLoggedAsync("queue defaults waits until");
        await Eventually.TrueAsync(() => !Handled.IsEmpty);
        Assert.Equal("unrelated", Assert.Single(Handled).Queue);

        _writable.SetResult();
        await Eventually.TrueAsync(() => Handled.Count >= 4);
        await host.StopAsync();
        Assert.Equal(["defaults", "own", "typed", "unrelated"], Handled.Select(job => job.Queue).Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task AJobThatWasLeasedBeforeItsLimitWasStoredIsReleased()
    {
        await StartNodeAsync();
        await Operator.EnqueueManyAsync("mixed", [1, 2, 3], new() { Limits = ["bank"], MaxAttempts = 1 });
        var deliverable = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        BeforeRequest = request => request == "PUT /v1/limits/bank" ? _writable.Task : Task.CompletedTask;
        BeforeResponse = request => request == "POST /v1/leases" ? deliverable.Task : Task.CompletedTask;
        IHost host = await StartAsync(services =>
            services.AddJobLimit("bank", new() { Rate = OnePerHour }).AddJobHandler<int, Recorder<int>>("mixed")
        );
        await Eventually.TrueAsync(async () => await Cluster.GetQueueAsync("mixed") is { Counts.Leased: 3 });
        _writable.SetResult();
        await UntilStoredAsync(host);
        deliverable.SetResult();

        await Eventually.TrueAsync(async () => await Cluster.GetQueueAsync("mixed") is { Counts.Succeeded: > 0 });
        await host.StopAsync();
        Assert.Single(Handled);
    }

    [Fact]
    public async Task AnOrdinaryStartUsesNoPermitForARelease()
    {
        await StartNodeAsync();
        await Cluster.PutLimitAsync("bank", new() { Rate = OnePerHour });
        await Operator.EnqueueAsync("mixed", 1, new() { Limits = ["bank"] });
        IHost host = await BuildAsync(services =>
            services.AddJobLimit("bank", new() { Rate = OnePerHour }).AddJobHandler<int, Recorder<int>>("mixed")
        );
        ClientDeclarations.Of(host.Services, clientName: null).HeadStart = Patience;
        await host.StartAsync();
        await Eventually.TrueAsync(() => !Handled.IsEmpty);
        Assert.Equal(1, Handled.Single().Attempt);
    }

    [Theory]
    [InlineData(TokenRole.Read)]
    [InlineData(TokenRole.Operate)]
    public async Task AMissingRoleIsReportedAndHoldsOnlyTheJobsOfTheLimit(TokenRole granted)
    {
        await StartNodeAsync();
        EnqueuedJob limited = await Operator.EnqueueAsync("mixed", 1, new() { Limits = ["bank"] });
        EnqueuedJob free = await Operator.EnqueueAsync("mixed", 2);
        IHost host = await StartAsync(
            services => services.AddJobLimit("bank", new() { Concurrency = 1 }).AddJobHandler<int, Recorder<int>>("mixed"),
            TokenRole.Work,
            granted
        );
        const string Remedy = "To declare a limit, a token needs the read and operate roles";
        await UntilLoggedAsync(Remedy);
        Assert.Matches($"^Cannot store the limit \"bank\": .*{Remedy}", await HealthProblemAsync(host));
        await Eventually.TrueAsync(async () =>
            (await Operator.GetJobAsync(limited.Id))!.Attempts is [{ Outcome: "released" }, ..]
        );
        await Eventually.TrueAsync(() => !Handled.IsEmpty);
        Assert.Equal(free.Id, Assert.Single(Handled).Id);
    }

    [Fact]
    public async Task AnEnqueueAfterTheStartWaitsForTheSettingsOfItsQueue()
    {
        await StartNodeAsync();
        BeforeRequest = request => request == "PATCH /v1/queues/mail" ? _writable.Task : Task.CompletedTask;
        IHost host = await StartAsync(services => services.AddJobQueue("mail", new() { UniqueBy = ["/order"] }));
        IRaftQueueClient client = host.Services.GetRequiredService<IRaftQueueClient>();
        Task<IReadOnlyList<EnqueuedJob>> mails = client.EnqueueManyAsync("mail", [new Charge(1), new Charge(1)]);
        await client.EnqueueAsync("unrelated", 1);
        _writable.SetResult();
        Assert.Single((await mails).DistinctBy(job => job.Id, StringComparer.Ordinal));
    }

    [Fact]
    public async Task AnUnavailableClusterDelaysEnqueuesOnlyUntilTheDeadline()
    {
        await StartNodeAsync();
        BeforeRequest = request => request == "PATCH /v1/queues/mail" ? _writable.Task : Task.CompletedTask;
        IHost host = await BuildAsync(services => services.AddJobQueue("mail", new() { MaxJobs = 5 }));
        ClientDeclarations.Of(host.Services, clientName: null).EnqueueWait = TimeSpan.FromMilliseconds(10);
        await host.StartAsync();
        await host.Services.GetRequiredService<IRaftQueueClient>().EnqueueAsync("mail", 1).WaitAsync(Patience);
        await UntilLoggedAsync("The declared settings of queue mail are not stored yet");
    }

    [Fact]
    public async Task RejectedSettingsStopTheWorkerButNotTheProducer()
    {
        await StartNodeAsync();
        IHost host = await StartAsync(
            services => services.AddJobQueue("mail", new() { MaxJobs = 5 }).AddJobHandler<int, Recorder<int>>("mail"),
            TokenRole.Work,
            TokenRole.Enqueue
        );
        await host.Services.GetRequiredService<IRaftQueueClient>().EnqueueAsync("mail", 1);
        await UntilLoggedAsync("The declared settings of queue mail are not stored yet");
        await UntilLoggedAsync("The worker for queue mail waits");
        await UntilLoggedAsync("To declare a queue, a token needs the operate role");
        await host.StopAsync();
        Assert.DoesNotContain("POST /v1/leases", Requests);
    }
}
