using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;
using RaftQueue.Client;

namespace RaftQueue.Testing.Tests;

/// <summary>Declared limits, queue settings and bounds of schedules in the test queue.</summary>
public sealed class DeclarationTests
{
    private static readonly DateTimeOffset Start = new(2030, 1, 1, 0, 0, 0, TimeSpan.Zero);
    private static readonly QueueRate OnePerMinute = new(1, TimeSpan.FromMinutes(1)) { Burst = 1 };

    private readonly FakeTimeProvider _clock = new(Start);
    private readonly IServiceCollection _services = new ServiceCollection();

    [JobOptions(Queue = "mail")]
    public sealed record Mail(string To);

    [Fact]
    public async Task ATestRunsWithTheDeclaredRateAndQueueSettings()
    {
        _services.AddJobLimit("provider", new() { Rate = OnePerMinute });
        _services.AddJobQueue(
            "mail",
            new()
            {
                UniqueBy = ["/to"],
                Defaults = new() { Limits = ["provider"] },
            }
        );
        await using ServiceProvider provider = Build();
        TestQueue queue = provider.GetRequiredService<TestQueue>();
        await queue.Client.EnqueueManyAsync([new Mail("ada"), new Mail("ada"), new Mail("bob")]);

        Assert.Equal(1, await queue.RunDueJobsAsync());
        _clock.Advance(TimeSpan.FromMinutes(2));
        Assert.Equal(1, await queue.RunDueJobsAsync());
        Assert.Equal([new Mail("ada"), new Mail("bob")], queue.Payloads<Mail>("mail"));
    }

    [Fact]
    public async Task ANewLimitStartsFromItsLongestPatternInAnyOrderOfDeclarations()
    {
        _services.AddJobLimit("customer:42", new() { Concurrency = 5 });
        _services.AddJobLimit("customer:*", new() { Rate = OnePerMinute });
        _services.AddJobLimit("c*", new() { Rate = new(9, TimeSpan.FromHours(1)), Scope = LimitScope.Shard });
        await using ServiceProvider provider = Build();
        LimitInfo? limit = await provider.GetRequiredService<RaftQueueAdministrationClient>().GetLimitAsync("customer:42");
        Assert.Equal((5, OnePerMinute, LimitScope.Shard), (limit!.Concurrency, limit.Rate, limit.Scope));
    }

    [Fact]
    public async Task EachClientStoresOnlyItsOwnDeclarations()
    {
        _services.AddJobLimit("bank", new() { Concurrency = 1 }).AddJobLimit("bank", new() { Concurrency = 2 }, "finance");
        _services.AddJobQueue("bank", new() { MaxJobs = 3 }, "finance");
        await using ServiceProvider provider = Build();
        var main = provider.GetRequiredService<RaftQueueAdministrationClient>();
        var finance = provider.GetRequiredKeyedService<RaftQueueAdministrationClient>("finance");
        Assert.Equal(1, (await main.GetLimitAsync("bank"))!.Concurrency);
        Assert.Equal(2, (await finance.GetLimitAsync("bank"))!.Concurrency);
        Assert.Null(await main.GetQueueAsync("bank"));
        Assert.Equal(3, (await finance.GetQueueAsync("bank"))!.Settings.MaxJobs);
    }

    [Fact]
    public async Task AMonthlyScheduleKeepsItsDayUntilItsEnd()
    {
        var first = new DateTimeOffset(2030, 1, 31, 9, 0, 0, TimeSpan.FromHours(1));
        _services.AddJobSchedule("rent", new Mail("ada"), everyMonths: 1, first, options =>
            (options.TimeZone, options.EndAt) = ("Europe/Berlin", Start.AddMonths(3))
        );
        await using ServiceProvider provider = Build();
        TestQueue queue = provider.GetRequiredService<TestQueue>();
        _clock.Advance(TimeSpan.FromDays(365));
        Assert.Equal(
            [first, first.AddDays(28), new DateTimeOffset(2030, 3, 31, 9, 0, 0, TimeSpan.FromHours(2))],
            queue.Jobs.Select(job => job.ScheduledFor!.Value)
        );
    }

    [Fact]
    public async Task AJobAtTheStartOfItsScheduleGetsTheDeclaredDefaults()
    {
        _services.AddJobSchedule("tick", new Mail("ada"), TimeSpan.FromHours(1), options => options.StartAt = Start);
        _services.AddJobQueue("mail", new() { Defaults = new() { MaxAttempts = 3 } });
        await using ServiceProvider provider = Build();
        Assert.Equal(3, Assert.Single(provider.GetRequiredService<TestQueue>().Jobs).MaxAttempts);
    }

    [Fact]
    public async Task InvalidSettingsFailTheTest()
    {
        _services.AddJobQueue("mail", new() { UniqueBy = ["to"] });
        await using ServiceProvider provider = Build();
        var error = Assert.Throws<InvalidOperationException>(provider.GetRequiredService<TestQueue>);
        Assert.StartsWith("The queue \"mail\" is invalid", error.Message, StringComparison.Ordinal);
        Assert.Contains("uniqueBy", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void MistakesThatNeedNoClusterFailTheRegistration()
    {
        _services.AddJobLimit("*", new() { Concurrency = 1 }).AddJobQueue("mail", new());
        Assert.Throws<InvalidOperationException>(() => _services.AddJobLimit("*", new() { Concurrency = 2 }));
        Assert.Throws<InvalidOperationException>(() => _services.AddJobQueue("mail", new()));
        Assert.Throws<ArgumentException>(() => _services.AddJobLimit("a*b", new() { Concurrency = 1 }));
        Assert.Throws<ArgumentException>(() => _services.AddJobLimit("empty", new()));
        Assert.Throws<ArgumentException>(() => _services.AddJobLimit("stopped", new() { Concurrency = 0 }));
        Assert.Throws<ArgumentException>(() => _services.AddJobQueue("mail*", new()));
        var mail = new Mail("ada");
        Assert.Throws<ArgumentOutOfRangeException>(() => _services.AddJobSchedule("never", mail, everyMonths: 0, Start));
        Assert.Throws<ArgumentException>(() =>
            _services.AddJobSchedule("days", mail, everyMonths: 1, Start, options => options.DayMatch = DayMatch.Either)
        );
        Assert.Throws<ArgumentException>(() =>
            _services.AddJobSchedule("backward", mail, everyMonths: 1, Start, options => options.EndAt = Start.AddDays(-1))
        );
    }

    private ServiceProvider Build() =>
        _services.AddSingleton<TimeProvider>(_clock).AddJobHandler<Mail, Mailer>().AddTestQueue().BuildServiceProvider();

    private sealed class Mailer : IJobHandler<Mail>
    {
        public Task HandleAsync(Mail job, JobContext context, CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
