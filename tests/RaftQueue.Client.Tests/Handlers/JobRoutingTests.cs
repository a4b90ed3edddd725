using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace RaftQueue.Client.Tests;

/// <summary>Checks that a job runs only in the handler for its own type.</summary>
public sealed class JobRoutingTests
{
    public static class SendInvoice
    {
        public sealed record Command(int OrderId);
    }

    public static class RefundOrder
    {
        public sealed record Command(int OrderId);
    }

    public sealed record Invoice(int Id);

    public sealed record Welcome(int Id);

    public sealed record Sync<T>(T Item);

    public record Notice(string Text);

    public sealed record UrgentNotice(string Text, string Phone) : Notice(Text);

    [JsonDerivedType(typeof(Card), "card")]
    [JsonDerivedType(typeof(Transfer), "transfer")]
    public abstract record Payment;

    public sealed record Card(string Number) : Payment;

    public sealed record Transfer(string Iban) : Payment;

    [JobType("receipt")]
    public sealed record OldReceipt(int Id);

    [JobType("receipt")]
    public sealed record Receipt(int Id);

    /// <summary>
    /// Records, for each job that ran, the payload type of its handler and the payload that the handler received.
    /// </summary>
    public sealed class Runs : List<(Type Handler, object Payload)>;

    public sealed class Recorder<T>(Runs runs) : IJobHandler<T>
    {
        public Task HandleAsync(T job, JobContext context, CancellationToken cancellationToken)
        {
            runs.Add((typeof(T), job!));
            return Task.CompletedTask;
        }
    }

    private readonly Runs _runs = [];
    private readonly ServiceCollection _services = new();

    [Fact]
    public Task NestedTypesWithOneNameRunInTheirOwnHandlers() =>
        AssertDistinctAsync(new SendInvoice.Command(1), new RefundOrder.Command(2));

    [Fact]
    public Task TypesWithOneNameInTwoNamespacesRunInTheirOwnHandlers() =>
        AssertDistinctAsync(new Orders.Created(1), new Users.Created(2));

    [Fact]
    public Task GenericTypesRunInTheHandlersOfTheirTypeArguments() =>
        AssertDistinctAsync(new Sync<Welcome>(new(1)), new Sync<Invoice>(new(2)));

    /// <summary>
    /// The consumer has a handler for only one of two similarly named types, so it cannot detect a name collision at startup.
    /// Their job type names must differ anyway.
    /// </summary>
    [Fact]
    public async Task AJobDoesNotRunInTheOnlyHandlerOfASimilarType()
    {
        await AssertNotHandledAsync<Orders.Created, Users.Created>(new(1));
        await AssertNotHandledAsync<SendInvoice.Command, RefundOrder.Command>(new(1));
        await AssertNotHandledAsync<Sync<Welcome>, Sync<Invoice>>(new(new(1)));
    }

    [Fact]
    public Task AListDoesNotRunInTheHandlerOfAnotherElementType() =>
        AssertNotHandledAsync<List<Welcome>, NewJob>(NewJob.Of<List<Invoice>>([new(1)]));

    [Fact]
    public async Task AnyCollectionRunsInTheHandlerOfItsElementType()
    {
        Handle<List<Welcome>>();
        Handle<List<Invoice>>();
        await using ServiceProvider services = Build(out TestQueue queue);
        await queue.Client.EnqueueAsync("q", NewJob.Of<IReadOnlyList<Invoice>>([new(1)]));
        await queue.Client.EnqueueAsync("q", NewJob.Of(new[] { new Invoice(2) }));
        await queue.Client.EnqueueAsync("q", NewJob.Of<object>(Enumerable.Range(3, 1).Select(id => new Invoice(id))));
        await queue.RunDueJobsAsync();
        Assert.Equal([1, 2, 3], _runs.Select(run => Assert.IsType<List<Invoice>>(run.Payload).Single().Id));
    }

    [Fact]
    public async Task TheRuntimeTypeDeterminesTheHandlerAndTheFields()
    {
        Handle<Notice>();
        Handle<UrgentNotice>();
        await using ServiceProvider services = Build(out TestQueue queue);
        Notice notice = new UrgentNotice("fire", "112");
        await queue.Client.EnqueueAsync("q", notice);
        await queue.Client.EnqueueAsync<object>("q", notice);
        await queue.Client.EnqueueAsync("q", NewJob.Of(notice));
        await queue.Client.EnqueueAsync("q", NewJob.Of(notice, JsonSerializerOptions.Web.GetTypeInfo<Notice>()));
        await queue.RunDueJobsAsync();
        Assert.Equal(Enumerable.Repeat((typeof(UrgentNotice), (object)notice), 4), _runs);
    }

    [Fact]
    public Task ADerivedTypeDoesNotRunInTheHandlerOfItsBaseType() =>
        AssertNotHandledAsync<Notice, Notice>(new UrgentNotice("fire", "112"));

    [Fact]
    public async Task TheHandlerOfABaseTypeCanBeRegisteredForADerivedType()
    {
        _services.AddJobHandler<UrgentNotice, Recorder<Notice>>("q");
        await using ServiceProvider services = Build(out TestQueue queue);
        await queue.Client.EnqueueAsync<Notice>("q", new UrgentNotice("fire", "112"));
        await queue.RunDueJobsAsync();
        Assert.Equal([(typeof(Notice), new UrgentNotice("fire", "112"))], _runs);
    }

    [Fact]
    public async Task ABaseTypeReceivesTheDerivedTypesThatItDeclaresUnlessTheyHaveAHandler()
    {
        Handle<Payment>();
        Handle<Transfer>();
        await using ServiceProvider services = Build(out TestQueue queue);
        await queue.Client.EnqueueAsync<Payment>("q", new Card("1"));
        await queue.Client.EnqueueAsync("q", new Card("2"));
        await queue.Client.EnqueueAsync<Payment>("q", new Transfer("3"));
        await queue.RunDueJobsAsync();
        Assert.Equal(
            [(typeof(Payment), new Card("1")), (typeof(Payment), new Card("2")), (typeof(Transfer), new Transfer("3"))],
            _runs
        );
        Assert.Equal([new Card("1"), new Card("2"), new Transfer("3")], queue.Payloads<Payment>("q"));
        Assert.Equal("""{"$type":"card","number":"1"}""", queue.Jobs[0].Payload?.Text);
    }

    [Fact]
    public async Task AnAttributeKeepsTheNameAcrossRenamesAndLanguages()
    {
        Handle<Receipt>();
        Handle<Invoice>();
        await using ServiceProvider services = Build(out TestQueue queue);
        await queue.Client.EnqueueAsync("q", new OldReceipt(1));
        await queue.Client.EnqueueAsync("q", new NewJob { Type = "receipt", Payload = JsonText.Parse("""{"id":2}""") });
        await queue.RunDueJobsAsync();
        Assert.Equal([new Receipt(1), new Receipt(2)], _runs.Select(run => run.Payload));
    }

    [Fact]
    public async Task TwoTypesWithOneAttributeNameFailAtStartup()
    {
        string message = await StartupErrorAsync(services =>
            services.AddJobHandler<OldReceipt, Recorder<OldReceipt>>("q").AddJobHandler<Receipt, Recorder<Receipt>>("q")
        );
        Assert.Contains("\"receipt\"", message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task TwoHandlersThatClaimOneNameFailAtStartup()
    {
        string message = await StartupErrorAsync(services =>
            services
                .AddJobHandler<Invoice, Recorder<Invoice>>("q", options => options.Types = ["mail"])
                .AddJobHandler<Welcome, Recorder<Welcome>>("q", options => options.Types = ["welcome", "mail"])
        );
        Assert.Matches("Invoice.*Welcome.*\"mail\"", message);
    }

    [Fact]
    public async Task TwoHandlersForJobsWithoutATypeFailAtStartup()
    {
        string message = await StartupErrorAsync(services =>
            services.AddJobHandler<string, Recorder<string>>("q").AddJobHandler<JsonElement, Recorder<JsonElement>>("q")
        );
        Assert.Contains("without a type", message, StringComparison.Ordinal);
    }

    private static async Task<string> StartupErrorAsync(Action<IServiceCollection> register)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings());
        register(builder.Services.AddRaftQueue("http://127.0.0.1:1/"));
        using IHost host = builder.Build();
        string message = (await Assert.ThrowsAsync<InvalidOperationException>(() => host.StartAsync())).Message;

        var services = new ServiceCollection();
        register(services);
        await using ServiceProvider tested = services.AddTestQueue().BuildServiceProvider();
        Assert.Equal(message, Assert.Throws<InvalidOperationException>(tested.GetRequiredService<TestQueue>).Message);
        return message;
    }

    private static async Task AssertNotHandledAsync<THandled, TEnqueued>(TEnqueued payload)
    {
        var runs = new Runs();
        await using ServiceProvider services = new ServiceCollection()
            .AddSingleton(runs)
            .AddJobHandler<THandled, Recorder<THandled>>("q")
            .AddTestQueue()
            .BuildServiceProvider();
        TestQueue queue = services.GetRequiredService<TestQueue>();
        await queue.Client.EnqueueAsync("q", payload);
        await Assert.ThrowsAsync<InvalidOperationException>(() => queue.RunDueJobsAsync());
        Assert.Empty(runs);
    }

    private async Task AssertDistinctAsync<TFirst, TSecond>(TFirst first, TSecond second)
    {
        Handle<TFirst>();
        Handle<TSecond>();
        await using ServiceProvider services = Build(out TestQueue queue);
        await queue.Client.EnqueueAsync("q", first);
        await queue.Client.EnqueueAsync("q", second);
        await queue.RunDueJobsAsync();
        Assert.Equal([(typeof(TFirst), first!), (typeof(TSecond), second!)], _runs);
        Assert.Equal([second], queue.Payloads<TSecond>("q"));
    }

    private void Handle<T>() => _services.AddJobHandler<T, Recorder<T>>("q");

    private ServiceProvider Build(out TestQueue queue)
    {
        ServiceProvider services = _services.AddSingleton(_runs).AddTestQueue().BuildServiceProvider();
        queue = services.GetRequiredService<TestQueue>();
        return services;
    }
}
