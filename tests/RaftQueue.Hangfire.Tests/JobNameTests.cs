using System.ComponentModel;
using System.Linq.Expressions;
using System.Text.Json.Nodes;
using RaftQueue.Client;

namespace RaftQueue.Hangfire.Tests;

[Collection(HangfireCollection.Name)]
public sealed class JobNameTests(Cluster cluster)
{
    private readonly string _queue = new Trace().Key;

    [Fact]
    public async Task TypeArgumentsArePartOfTheType()
    {
        await using App app = await App.StartAsync(cluster.Options, _queue);
        Assert.Equal("Adapter<Uri>.Run", (await RunAsync<Adapter<Uri>>(each => each.Run())).Type);
        Assert.Equal("Adapter<List<Guid>[]>.Run", (await RunAsync<Adapter<List<Guid>[]>>(each => each.Run())).Type);
        Assert.Equal(
            "Adapter<JobNameTests.Invoice.Command>.Run",
            (await RunAsync<Adapter<Invoice.Command>>(each => each.Run())).Type
        );
        Assert.Equal("Adapter<Uri>.Take<Int32>", (await RunAsync<Adapter<Uri>>(each => each.Take(1))).Type);
        Assert.NotEqual(await LongTypeAsync<int>(), await LongTypeAsync<long>());

        async Task<string?> LongTypeAsync<T>() =>
            (await RunAsync<Adapter<(Größe, Größe, Größe, Größe, Größe, Größe, Größe, T)>>(each => each.Run())).Type;
    }

    [Fact]
    public async Task ADisplayNameIsStoredInThePayload()
    {
        await using App app = await App.StartAsync(cluster.Options, _queue);
        Assert.Equal("Invoice 00007 on Friday", await NameAsync(each => each.Render(7, DayOfWeek.Friday)));
        Assert.Equal("Mail to Zoë", await NameAsync(each => each.Mail("Zoë")));
        Assert.Equal("Rechnung 7", await NameAsync(each => each.Localized(7)));
        Assert.Matches("^Mail to (😀)+…$", await NameAsync(each => each.Mail(string.Concat(Enumerable.Repeat("😀", 500)))));
        Assert.Null(await NameAsync(each => each.Malformed()));

        async Task<string?> NameAsync(Expression<Action<Invoice>> call) =>
            (string?)JsonNode.Parse((await RunAsync(call)).Payload!.Value.Text)!["displayName"];
    }

    [Fact]
    public async Task AJobOfAnEarlierReleaseStillRuns()
    {
        await using App app = await App.StartAsync(cluster.Options, _queue);
        var payload = JsonText.Parse(
            $$"""{"type":"{{typeof(Adapter<Uri>).AssemblyQualifiedName}}","method":"Run","parameterTypes":[],"arguments":[]}"""
        );
        string id = (await cluster.Admin.EnqueueAsync(_queue, new NewJob { Type = "Adapter.Run", Payload = payload })).Id;
        Assert.Equal("\"Uri\"", (await cluster.WaitForAsync(id, job => job.IsFinished)).Result?.Text);
    }

    private Task<JobInfo> RunAsync<T>(Expression<Action<T>> call) =>
        cluster.WaitForAsync(new BackgroundJobClient().Enqueue(_queue, call), job => job.State == JobState.Succeeded);

    public sealed class Größe;

    public sealed class Adapter<T>
    {
        public string Run() => typeof(T).Name;

        public TValue Take<TValue>(TValue value) => value;
    }

    public sealed class Invoice
    {
        [JobDisplayName("Invoice {0:D5} on {1}")]
        public string Render(int order, DayOfWeek day) => $"{order} {day}";

        [DisplayName("Mail to {0}")]
        public string Mail(string name) => name;

        [Translated]
        public int Localized(int order) => order;

        [JobDisplayName("Invoice {3}")]
        public void Malformed() { }

        public sealed class Command;
    }

    [AttributeUsage(AttributeTargets.Method)]
    private sealed class TranslatedAttribute() : JobDisplayNameAttribute("Invoice")
    {
        public override string Format(global::Hangfire.Dashboard.DashboardContext context, global::Hangfire.Common.Job job) =>
            $"Rechnung {job.Args[0]}";
    }
}
