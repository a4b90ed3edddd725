using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;
using NSubstitute;

namespace RaftQueue.Client.Tests;

/// <summary>Runs the code of "Common tasks" in docs/guides/csharp.md.</summary>
public sealed class CommonTasksTests
{
    [Fact]
    public void ThisFileContainsEveryExampleOfTheSection()
    {
        string source = ReadWithoutWhitespace("CommonTasksTests.cs");
        string section = ReadWithoutWhitespace("csharp.md").Split("##Commontasks")[1].Split("##")[0];
        string[] examples = section.Split("```csharp")[1..];
        Assert.NotEmpty(examples);
        Assert.All(examples, example => Assert.Contains(example.Split("```")[0], source, StringComparison.Ordinal));
    }

    [Fact]
    public async Task TheJobsRun()
    {
        IServiceCollection services = new ServiceCollection()
            .AddSingleton<IBank, Bank>()
            .AddSingleton<TimeProvider>(new FakeTimeProvider());
        services.AddJobHandler<Mail, Mailer>();
        services.AddJobHandler<Book, Booker>();
        services.AddJobSchedule("digest", new Mail("team"), "0 8 * * *");
        await using ServiceProvider provider = services.AddTestQueue().BuildServiceProvider();
        var jobs = provider.GetRequiredService<IRaftQueueClient>();
        var queue = provider.GetRequiredService<TestQueue>();
        CancellationToken cancellationToken = CancellationToken.None;

        await jobs.EnqueueAsync(new Mail("ada"), cancellationToken);
        EnqueuedJob reminder = await jobs.EnqueueAsync(new Mail("bob"), new() { Delay = TimeSpan.FromHours(1) });
        await jobs.EnqueueAsync(new Mail("cy"), new() { Unique = new("welcome:cy") });
        await jobs.EnqueueManyAsync([new Mail("di"), new Mail("ed")]);
        await jobs.PutScheduleAsync("digest:flo", new Mail("flo"), "0 8 * * *");

        EnqueuedJob booking = await jobs.EnqueueAsync(new Book("gus"));
        await jobs.ContinueWithAsync(booking.Id, new Mail("gus"));

        await jobs.CancelAsync(reminder.Id);
        await queue.Client.Administration.RunScheduleAsync("digest:flo");
        await queue.RunDueJobsAsync();
        Receipt receipt = await jobs.WaitForResultAsync<Receipt>(booking.Id, cancellationToken);

        Assert.Equal("charge-gus", receipt.ChargeId);
        Assert.Equal(
            ["ada", "cy", "di", "ed", "gus", "flo"],
            queue
                .Jobs.Where(job => job is { Queue: "mail", State: JobState.Succeeded })
                .Select(job => queue.Client.ReadPayload<Mail>(job).To)
        );
        await Assert.ThrowsAsync<JobFailedException>(() => jobs.WaitForResultAsync<Receipt>(reminder.Id));
    }

    [Fact]
    public async Task AProducerHasAUnitTest()
    {
        var jobs = Substitute.For<IRaftQueueClient>();
        await new Signup(jobs).RegisterAsync("ada");
        await jobs.Received().EnqueueAsync(new Mail("ada"), Arg.Any<CancellationToken>());
    }

    [Fact]
    public async Task AHandlerHasAUnitTest()
    {
        var bank = new Bank();
        Receipt receipt = await new Booker(bank).HandleAsync(new Book("ada"), new TestJobContext(), default);
        Assert.Equal("charge-ada", receipt.ChargeId);
    }

    private static string ReadWithoutWhitespace(string resource)
    {
        using var reader = new StreamReader(typeof(CommonTasksTests).Assembly.GetManifestResourceStream(resource)!);
        return string.Concat(reader.ReadToEnd().Where(character => !char.IsWhiteSpace(character)));
    }

    [JobOptions(Queue = "mail")]
    public sealed record Mail(string To);

    [JobOptions(Queue = "bookings")]
    public sealed record Book(string Guest);

    public sealed record Receipt(string ChargeId);

    public sealed class Mailer : IJobHandler<Mail>
    {
        public Task HandleAsync(Mail job, JobContext context, CancellationToken cancellationToken) =>
            Console.Out.WriteLineAsync($"Hello, {job.To}", cancellationToken);
    }

    public sealed class Booker(IBank bank) : IJobHandler<Book, Receipt>
    {
        public async Task<Receipt> HandleAsync(Book job, JobContext context, CancellationToken cancellationToken)
        {
            string id = await context.StepAsync("charge", () => bank.ChargeAsync(job.Guest), new() { MaxAttempts = 3 });
            return new Receipt(id);
        }
    }

    public interface IBank
    {
        Task<string> ChargeAsync(string guest);
    }

    private sealed class Bank : IBank
    {
        public Task<string> ChargeAsync(string guest) => Task.FromResult($"charge-{guest}");
    }

    private sealed class Signup(IRaftQueueClient jobs)
    {
        public async Task RegisterAsync(string name) => await jobs.EnqueueAsync(new Mail(name));
    }
}
