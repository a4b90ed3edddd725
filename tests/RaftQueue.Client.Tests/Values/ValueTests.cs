using System.Collections.Immutable;
using System.Collections.ObjectModel;
using System.Numerics;
using System.Text;
using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;

namespace RaftQueue.Client.Tests.Values;

/// <summary>A value reaches its reader with its data, or the write fails with an error that names the member.</summary>
public sealed class ValueTests : ResumingFixture
{
    private static readonly JsonSerializerOptions SnakeCase = new() { PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower };

    private static readonly Dictionary<string, (string Member, Func<NewJob> Write)> Lossy = new()
    {
        ["private setter"] = ("WithPrivateSetter.Content", () => NewJob.Of(WithPrivateSetter<int>.Of(1))),
        ["generated metadata"] = ("Content", () => NewJob.Of(WithPrivateSetter<int>.Of(1), SampleJson.Default.Options)),
        ["behind object"] = ("WithPrivateSetter.Content", () => Wrap<object>(WithPrivateSetter<int>.Of(1))),
        ["internal property"] = ("Content", () => NewJob.Of(new WithInternalProperty<int>(1) { Content = 2 })),
        ["private field"] = ("WithPrivateField.Content", () => NewJob.Of(WithPrivateField<int>.Of(2))),
        ["unusable copy"] = ("WithPrivateField", () => NewJob.Of(WithPrivateField<ImmutableArray<int>>.Of([1]))),
        ["read-only struct"] = ("Content", () => NewJob.Of(new ReadOnlyStruct<int>(1))),
        ["get-only list"] = ("Content", () => NewJob.Of(new WithGetOnlyList<int> { Content = { 1 } })),
        ["generated id"] = ("WithGeneratedId.Id", () => NewJob.Of(new WithGeneratedId("a"))),
        ["private list"] = ("Article.Tags", () => NewJob.Of(new Article { Title = "a" }.Tag("new"))),
        ["omitted default"] = ("Notify", () => NewJob.Of(new WithOmittedDefault { Notify = false })),
        ["misnamed parameter"] = ("identifier", () => NewJob.Of(new WithMisnamedParameter(1))),
        ["list with a property"] = ("Total", () => Wrap(new Page { Total = 1 })),
        ["derived member"] = ("$.Content", () => Wrap<Payment>(new CardPayment<int>(1, 2))),
        ["no discriminator"] = ("Envelope.Content", () => Wrap<Animal>(new Dog("pug"))),
        ["interface"] = ("Envelope.Content", () => Wrap<IComparable>(1)),
        ["stack"] = ("Envelope.Content", () => Wrap(new Stack<int>([1, 2]))),
        ["grouping"] = ("Groups", () => NewJob.Of(new { Groups = "ab".GroupBy(letter => letter) })),
        ["read-only collection"] = ("Envelope.Content", () => Wrap(new ReadOnlyCollection<int>([1]))),
        ["form fields"] = ("Content", () => Wrap<object>(System.Web.HttpUtility.ParseQueryString("a=1"))),
        ["big integer"] = ("Envelope.Content", () => Wrap<BigInteger?>(12)),
        ["string builder"] = ("Envelope.Content", () => Wrap(new StringBuilder("text"))),
        ["NaN"] = ("$.Content", () => Wrap(double.NaN)),
        ["half an emoji"] = ("$.Content", () => Wrap("😀"[..1])),
    };

    public static TheoryData<string> LossyCases => [.. Lossy.Keys];

    [Theory]
    [MemberData(nameof(LossyCases))]
    public void ALossyValueIsRejectedWithItsMember(string name)
    {
        string message = Assert.Throws<NotSupportedException>(Lossy[name].Write).Message;
        Assert.True(message.Contains(Lossy[name].Member, StringComparison.Ordinal), message);
    }

    [Fact]
    public void TuplesArriveWithAnyOptions()
    {
        var value = new Envelope<(string, decimal)>(("R-1", 99.5m));
        foreach (JsonSerializerOptions? options in new[] { null, SnakeCase, SampleJson.Default.Options })
            Assert.Equal(value, NewJob.Of(value, options).Payload?.To<Envelope<(string, decimal)>>(options));
        var metadata = SampleJson.Default.EnvelopeValueTupleStringDecimal;
        Assert.Equal(value, JsonText.From(value, metadata).To(metadata));
    }

    [Fact]
    public void OrdinaryValuesAreAccepted()
    {
        Assert.Equal("Dear Ada", Copy(new WithComputedMembers("Ada", DateTime.UnixEpoch)).Greeting);
        Assert.Equal(new Circle(2), Copy(new Envelope<Shape>(new Circle(2))).Content);
        Assert.Equal(2, Copy(new Tree(1, new Tree(2, null))).Next?.Value);
        Assert.Equal("1", Copy(KeyValuePair.Create<string, object>("a", 1)).Value.ToString());
        Assert.Equal("""{"ids":[1,2]}""", JsonText.From(new { Ids = Enumerable.Range(1, 2).Order() }).Text);
    }

    [Fact]
    public void CachesAndIgnoredStateAreAccepted()
    {
        var entity = new Entity { Id = 7 };
        entity.Raise("created");
        Assert.Equal(entity, Copy(new HashSet<Entity> { entity }).Single());
        var article = new Article { Title = "a b" };
        Assert.Equal(article.Slug(), Copy(article).Slug());
        Assert.Equal(2, Copy(new ImmutableClass<JsonText>(JsonText.Parse(" [1,  2]"))).Content.To<int[]>()?[1]);
    }

    [Fact]
    public void AnObjectWhoseDataIsAllRestoredIsWrittenOnce()
    {
        var counted = new Counted(1);
        _ = JsonText.From(counted);
        Assert.Equal(1, counted.Reads);
    }

    [Fact]
    public async Task ARejectedResultDoesNotRepeatTheHandler()
    {
        await RunAsync(() =>
        {
            Context.Outcome = JobOutcome.Done(JsonText.From(WithPrivateSetter<int>.Of(1)));
            return Task.CompletedTask;
        });
        AssertRejected("WithPrivateSetter.Content");
    }

    [Fact]
    public async Task TuplesOfStepsAndCursorsArriveInEveryRun()
    {
        List<(string, decimal)> seen = [];
        await RunAsync(async () =>
        {
            seen.Add(await Context.StepAsync("refund", () => Task.FromResult(("R-1", 99.5m))));
            JobCursor<(string, decimal)> cursor = Context.Cursor("rows", ("", 0m));
            seen.Add(cursor.Value);
            cursor.Advance(("row", Runs));
            FailFirstRun();
        });
        AssertSucceeded();
        Assert.Equal([("R-1", 99.5m), ("", 0), ("R-1", 99.5m), ("row", 1)], seen);
    }

    [Fact]
    public async Task AStepWithALossyTypeIsRejectedBeforeItsBodyRuns()
    {
        await RunAsync(() => Context.StepAsync("charge", ChargeAsync));
        AssertRejected("WithPrivateSetter.Content");
        Assert.Empty(Ran);

        Task<WithPrivateSetter<int>> ChargeAsync()
        {
            Ran.Add("charge");
            return Task.FromResult(WithPrivateSetter<int>.Of(1));
        }
    }

    [Fact]
    public async Task ARegisteredPayloadIsCheckedAtStartup()
    {
        await using ServiceProvider services = new ServiceCollection()
            .AddJobHandler<Envelope<WithGetOnlyList<int>[]>, Recorder<Envelope<WithGetOnlyList<int>[]>>>("work")
            .AddTestQueue()
            .BuildServiceProvider();
        Exception error = Assert.Throws<NotSupportedException>(services.GetRequiredService<TestQueue>);
        Assert.Contains("Envelope.Content[].Content", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task AJobThatWasCreatedWithoutOptionsIsSentWithThoseOfTheClient()
    {
        var recorder = new Recorder<Customer>();
        await using ServiceProvider services = new ServiceCollection()
            .AddSingleton(recorder)
            .AddJobHandler<Customer, Recorder<Customer>>("work")
            .AddTestQueue(SnakeCase)
            .BuildServiceProvider();
        TestQueue queue = services.GetRequiredService<TestQueue>();
        NewJob job = NewJob.Of(new Customer("Ada"));
        await queue.Client.EnqueueWithContinuationAsync(
            "work",
            [job, job with { Payload = JsonText.Parse("""{"first_name":"Bo"}""") }],
            job
        );
        await queue.RunDueJobsAsync();
        Assert.Equal(["Ada", "Bo", "Ada"], recorder.Payloads.Select(customer => customer.FirstName));
        ScheduleInfo schedule = await queue.Client.PutScheduleAsync("daily", new("work") { Cron = "0 5 * * *", Job = job });
        Assert.Contains("first_name", schedule.Job?.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void AReaderWithOtherNamesFailsInsteadOfSkippingMembers()
    {
        Exception error = Assert.Throws<JsonException>(() => JsonText.From(new Customer("Ada")).To<Customer>(SnakeCase));
        Assert.Contains("first_name", error.Message, StringComparison.Ordinal);
    }

    private static NewJob Wrap<T>(T content) => NewJob.Of(new Envelope<T>(content));

    private static T Copy<T>(T value) => JsonText.From(value).To<T>()!;

    private sealed class Recorder<T> : IJobHandler<T>
    {
        public List<T> Payloads { get; } = [];

        public Task HandleAsync(T job, JobContext context, CancellationToken cancellationToken)
        {
            Payloads.Add(job);
            return Task.CompletedTask;
        }
    }
}
