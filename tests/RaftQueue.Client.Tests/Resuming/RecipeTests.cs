using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;

namespace RaftQueue.Client.Tests;

/// <summary>The recipes of the guide to long jobs. Each test is followed by its handlers.</summary>
public sealed class RecipeTests : IAsyncLifetime
{
    private static readonly TimeSpan Day = TimeSpan.FromDays(1);

    private readonly FakeTimeProvider _clock = new(new DateTimeOffset(2030, 1, 1, 0, 0, 0, TimeSpan.Zero));
    private readonly Mailer _mailer = new();
    private readonly ServiceProvider _services;

    public RecipeTests() =>
        _services = new ServiceCollection()
            .AddLogging()
            .AddSingleton<TimeProvider>(_clock)
            .AddSingleton(_mailer)
            .AddJobHandler<Expense, ExpenseHandler>("work")
            .AddJobHandler<Reminder, ReminderHandler>("work")
            .AddJobHandler<Trip, TripHandler>("work")
            .AddJobHandler<Booking, BookingHandler>("work")
            .AddJobHandler<Proposal, ProposalHandler>("work")
            .AddJobHandler<Invoice, InvoiceHandler>("work")
            .AddJobHandler<ExpenseV2, ExpenseV2Handler>("work")
            .AddTestQueue()
            .BuildServiceProvider();

    private TestQueue Queue => _services.GetRequiredService<TestQueue>();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _services.DisposeAsync();

    [Fact]
    public async Task RemindWhileAnApprovalStaysOpen()
    {
        await StartAsync(new Expense("taxi"));
        await StartAsync(new Expense("hotel"));
        await CompleteAsync("taxi");
        _clock.Advance(Day);
        await Queue.RunDueJobsAsync();
        await CompleteAsync("hotel");
        Assert.Equal(["Paid taxi", "Please approve hotel", "Paid hotel"], _mailer.Sent);
    }

    private sealed record Expense(string Id);

    private sealed record Reminder(string ExpenseId, string ApprovalId);

    private sealed class ExpenseHandler(Mailer mailer) : IJobHandler<Expense>
    {
        public async Task HandleAsync(Expense job, JobContext context, CancellationToken cancellationToken)
        {
            string approvalId = await context.CreateExternalAsync("approval", 7 * Day, new() { Unique = new(job.Id) });
            await context.StepAsync("schedule-reminder", async () =>
            {
                // The key prevents a second reminder if the step is repeated.
                var options = new EnqueueOptions { Delay = Day, Unique = new($"remind-{approvalId}") };
                await context.Client.EnqueueAsync("work", new Reminder(job.Id, approvalId), options, cancellationToken);
            });
            if (await context.WaitForEventAsync("approval", approvalId) is { State: JobState.Succeeded })
                await context.StepAsync("pay", () => mailer.SendAsync($"Paid {job.Id}"));
        }
    }

    private sealed class ReminderHandler(Mailer mailer) : IJobHandler<Reminder>
    {
        public async Task HandleAsync(Reminder job, JobContext context, CancellationToken cancellationToken)
        {
            JobInfo? approval = await context.Client.GetJobAsync(job.ApprovalId, cancellationToken);
            if (approval?.State == JobState.Blocked)
                await mailer.SendAsync($"Please approve {job.ExpenseId}");
        }
    }

    [Fact]
    public async Task CompensateAfterAChildHasDied()
    {
        await StartAsync(new Trip([new("flight"), new("hotel"), new("car")]));
        Assert.Equal(["Booked flight", "Booked car", "Cancelled flight", "Cancelled car"], _mailer.Sent);
        Assert.Equal(JobState.Dead, Queue.Jobs[0].State);
    }

    private sealed record Trip(Booking[] Bookings);

    private sealed record Booking(string Item);

    private sealed class TripHandler(Mailer mailer) : IJobHandler<Trip>
    {
        public async Task HandleAsync(Trip job, JobContext context, CancellationToken cancellationToken)
        {
            var outcomes = await context.WaitForJobsAsync("book", job.Bookings, DependencyFailureBehavior.Run);
            if (outcomes.All(outcome => outcome.State == JobState.Succeeded))
                return;
            foreach (Booking booked in job.Bookings.Where((_, i) => outcomes[i].State == JobState.Succeeded))
                await context.StepAsync($"cancel-{booked.Item}", () => mailer.SendAsync($"Cancelled {booked.Item}"));
            throw new PermanentFailureException("The trip could not be booked.");
        }
    }

    private sealed class BookingHandler(Mailer mailer) : IJobHandler<Booking>
    {
        public Task HandleAsync(Booking job, JobContext context, CancellationToken cancellationToken) =>
            job.Item == "hotel" ? throw new PermanentFailureException("Sold out.") : mailer.SendAsync($"Booked {job.Item}");
    }

    [Fact]
    public async Task CollectSeveralVotes()
    {
        await StartAsync(new Proposal("budget", ["ada", "bob", "eve"]));
        await CompleteAsync("budget-eve");
        await CompleteAsync("budget-ada");
        _clock.Advance(2 * Day);
        await Queue.RunDueJobsAsync();
        Assert.Equal(["2 in favor"], _mailer.Sent);
    }

    private sealed record Proposal(string Id, string[] Voters);

    private sealed class ProposalHandler(Mailer mailer) : IJobHandler<Proposal>
    {
        public async Task HandleAsync(Proposal job, JobContext context, CancellationToken cancellationToken)
        {
            // All events exist before the first wait, so the votes may arrive in any order.
            var ballots = new Dictionary<string, string>();
            foreach (string voter in job.Voters)
                ballots[voter] = await context.CreateExternalAsync(voter, Day, new() { Unique = new($"{job.Id}-{voter}") });

            int inFavor = 0;
            foreach (string voter in job.Voters)
            {
                if (await context.WaitForEventAsync(voter, ballots[voter]) is { State: JobState.Succeeded })
                    inFavor++;
            }

            await context.StepAsync("announce", () => mailer.SendAsync($"{inFavor} in favor"));
        }
    }

    [Fact]
    public async Task KeepATotalBesideACursor()
    {
        _mailer.FailsOnce.Add("Billed 20");
        await StartAsync(new Invoice([10, 20, 30]));
        _clock.Advance(Day);
        await Queue.RunDueJobsAsync();
        Assert.Equal(["Billed 10", "Billed 20", "Billed 30", "Total 60"], _mailer.Sent);
    }

    private sealed record Invoice(int[] Amounts);

    private sealed record Position(int Index, int Total);

    private sealed class InvoiceHandler(Mailer mailer) : IJobHandler<Invoice>
    {
        public async Task HandleAsync(Invoice job, JobContext context, CancellationToken cancellationToken)
        {
            JobCursor<Position> cursor = context.Cursor("lines", new Position(Index: 0, Total: 0));
            while (cursor.Value.Index < job.Amounts.Length)
            {
                (int index, int total) = cursor.Value;
                await mailer.SendAsync($"Billed {job.Amounts[index]}");
                cursor.Advance(new Position(index + 1, total + job.Amounts[index]));
            }

            await context.StepAsync("total", () => mailer.SendAsync($"Total {cursor.Value.Total}"));
        }
    }

    [Fact]
    public async Task DeployAChangedWaitUnderANewJobType()
    {
        await StartAsync(new Expense("old"));
        await StartAsync(new ExpenseV2("new"));
        await CompleteAsync("audit-new");
        await CompleteAsync("old");
        Assert.Equal(["Audited and paid new", "Paid old"], _mailer.Sent);
    }

    /// <summary>Replaces <see cref="Expense"/>, whose handler stays registered until its last job has finished.</summary>
    private sealed record ExpenseV2(string Id);

    private sealed class ExpenseV2Handler(Mailer mailer) : IJobHandler<ExpenseV2>
    {
        public async Task HandleAsync(ExpenseV2 job, JobContext context, CancellationToken cancellationToken)
        {
            string auditId = await context.CreateExternalAsync("audit", 7 * Day, new() { Unique = new($"audit-{job.Id}") });
            if (await context.WaitForEventAsync("audit", auditId) is { State: JobState.Succeeded })
                await context.StepAsync("pay", () => mailer.SendAsync($"Audited and paid {job.Id}"));
        }
    }

    [Fact]
    public async Task FindTheOpenEventOfAReusedKey()
    {
        await StartAsync(new Expense("taxi"));
        await CompleteAsync("taxi");
        await StartAsync(new Expense("taxi"));
        await CompleteAsync("taxi");
        Assert.Equal(["Paid taxi", "Paid taxi"], _mailer.Sent);
    }

    private async Task CompleteAsync(string key)
    {
        // Without the state, the listing would begin with the finished events that had the same key.
        var filter = new JobFilter
        {
            Queue = "work",
            UniqueKey = key,
            States = [JobState.Blocked],
        };
        JobInfo open = await Queue.Client.Administration.ListJobsAsync(filter).SingleAsync();
        await Queue.Client.CompleteAsync(open.Id);
        await Queue.RunDueJobsAsync();
    }

    private async Task StartAsync<T>(T job)
    {
        await Queue.Client.EnqueueAsync("work", job);
        await Queue.RunDueJobsAsync();
    }

    private sealed class Mailer
    {
        public List<string> Sent { get; } = [];

        public HashSet<string> FailsOnce { get; } = [];

        public Task SendAsync(string text)
        {
            if (FailsOnce.Remove(text))
                throw new IOException("The mail server is down.");
            Sent.Add(text);
            return Task.CompletedTask;
        }
    }
}
