using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using NSubstitute;

namespace RaftQueue.Client.Tests;

public sealed class InterfaceTests
{
    [Fact]
    public void TheInterfaceIsSmallAndOnlyItsTokensAreOptional()
    {
        MethodInfo[] methods = typeof(IRaftQueueClient).GetMethods();
        Assert.Empty(typeof(IRaftQueueClient).GetInterfaces());
        Assert.InRange(methods.Length, 1, 26);
        Assert.All(methods, method =>
            Assert.Equal(typeof(CancellationToken), Assert.Single(method.GetParameters(), each => each.IsOptional).ParameterType)
        );
    }

    [Fact]
    public async Task AMockMatchesOptionsByValueAndReturnsModels()
    {
        var jobs = Substitute.For<IRaftQueueClient>();
        jobs.EnqueueAsync("mail", "Ada", new() { Unique = new("ada") }).Returns(new EnqueuedJob { Id = "7" });
        jobs.WaitForResultAsync<int>("7").Returns(42);

        EnqueuedJob job = await jobs.EnqueueAsync("mail", "Ada", new() { Unique = new("ada") });

        Assert.Equal(42, await jobs.WaitForResultAsync<int>(job.Id));
        await jobs.DidNotReceive().EnqueueAsync("mail", "Ada", new() { Unique = new("bob") });
    }

    [Fact]
    public async Task TheMethodThatReadsAScheduleIsOptionalToImplementAndCanBeMocked()
    {
        Assert.False(typeof(IRaftQueueClient).GetMethod(nameof(IRaftQueueClient.GetScheduleAsync))!.IsAbstract);
        var jobs = Substitute.For<IRaftQueueClient>();
        jobs.GetScheduleAsync("billing")
            .Returns(
                new ScheduleInfo
                {
                    Name = "billing",
                    Queue = "invoices",
                    ETag = "7",
                }
            );

        await jobs.PutScheduleAsync("billing", (await jobs.GetScheduleAsync("billing"))!.ToNewSchedule());

        await jobs.Received()
            .PutScheduleAsync("billing", Arg.Is<NewSchedule>(put => put.Condition == ScheduleCondition.IfMatch("7")));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void EachClientIsRegisteredAsTheInterface(bool isTested)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration["ConnectionStrings:queue"] = "http://127.0.0.1:1";
        builder.Configuration["ConnectionStrings:other"] = "http://127.0.0.1:2";
        builder.AddRaftQueueClient("queue").AddKeyedRaftQueueClient("other");
        if (isTested)
            builder.Services.AddTestQueue();
        using IHost host = builder.Build();
        IServiceProvider services = host.Services;
        Assert.Same(services.GetRequiredService<RaftQueueClient>(), services.GetService<IRaftQueueClient>());
        Assert.Same(
            services.GetRequiredKeyedService<RaftQueueClient>("other"),
            services.GetKeyedService<IRaftQueueClient>("other")
        );
    }

    [Fact]
    public void TheInterfaceNeedsNoHost()
    {
        using ServiceProvider services = new ServiceCollection().AddRaftQueue("http://127.0.0.1:1").BuildServiceProvider();
        Assert.Same(services.GetRequiredService<RaftQueueClient>(), services.GetService<IRaftQueueClient>());
    }

    [Fact]
    public async Task TheTestQueueReplacesTheApplicationsOwnRegistration()
    {
        await using ServiceProvider services = new ServiceCollection()
            .AddKeyedSingleton("other", Substitute.For<IRaftQueueClient>())
            .AddTestQueue()
            .BuildServiceProvider();
        Assert.Same(
            services.GetRequiredKeyedService<TestQueue>("other").Client,
            services.GetKeyedService<IRaftQueueClient>("other")
        );
    }
}
