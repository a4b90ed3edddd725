using RaftQueue.Checkers;
using RaftQueue.Jobs;

namespace RaftQueue.Simulation.Tests;

/// <summary>
/// Tests that a failure report shows the offending calls (time, client, request and response) and other calls on the same jobs.
/// </summary>
public sealed class CallReportTests
{
    private readonly List<Operation> _calls = [];

    [Fact]
    public void NamedCallsAreReportedWithOtherCallsOnTheirJobs()
    {
        for (int i = 0; i < 200; i++)
            Add(OperationKind.Read, job: 1_000 + i);
        Operation first = Add(OperationKind.Enqueue, job: 7);
        for (int i = 0; i < 200; i++)
            Add(OperationKind.Read, job: 2_000 + i);
        Operation offending = Add(OperationKind.Ack, job: 7, fence: 12);
        var report = new CallReport(_calls, [new Finding("P3", $"P3: #{offending.Id} took effect\nand #5 is not meant", "")]);

        Assert.Equal([first.Id, offending.Id], report.Calls.Select(call => call.Id));
        Assert.Equal(offending.ReturnedNs / 1000, report.EndedMicroseconds);
        string[] lines = $"{report}".Split('\n');
        Assert.Equal(5, lines.Length);
        Assert.Equal("  #201   201.000 to 201.500  client 1, node 2: Enqueue q0 \"p\"", lines[1]);
        Assert.Equal("> #402   402.000 to 402.500  client 1, node 2: Ack q0 job 7 lease 12", lines[3]);
        Assert.Equal("Ok at 402 / Ok", lines[4].Trim());
        Assert.Equal(
            ["#201", "#201", "> #402", "> #402"],
            report.Marks().Select(mark => mark.Text[..mark.Text.IndexOf(" client", StringComparison.Ordinal)])
        );
    }

    [Fact]
    public void OnlyTheNearestRelatedCallsAreReported()
    {
        for (int i = 0; i < 500; i++)
            Add(OperationKind.Read, job: 7);
        var report = new CallReport(_calls, [new Finding("P6", "P6: #250 is stale", "")]);
        Assert.Equal(Enumerable.Range(240, 21), report.Calls.Select(call => call.Id));
    }

    [Fact]
    public void CallsWithTheSameKeyAreReportedTogether()
    {
        for (int i = 0; i < 100; i++)
            Add(OperationKind.Read, job: 1_000 + i);
        Operation first = Add(OperationKind.Lease, key: "k5");
        Operation second = Add(OperationKind.Lease, key: "k5");
        Add(OperationKind.Lease, key: "k6");
        Assert.Equal(
            [first.Id, second.Id],
            new CallReport(_calls, [new Finding("P9", $"P9: #{second.Id} is new", "")]).Calls.Select(call => call.Id)
        );
    }

    /// <summary>
    /// A run that has been shrunk to a minimal failing case has so few calls that the failure report shows all of them.
    /// </summary>
    [Fact]
    public void AllCallsOfAShortRunAreReported()
    {
        for (int i = 0; i < 12; i++)
            Add(OperationKind.Read, job: i + 1);
        Add(OperationKind.Read, job: 50, client: -1);
        Assert.Equal(
            Enumerable.Range(1, 12),
            new CallReport(_calls, [new Finding("P6", "P6: #3 is stale", "")]).Calls.Select(call => call.Id)
        );
        Assert.Equal(
            Enumerable.Range(1, 13),
            new CallReport(_calls, [new Finding("P10", "P10: states differ", "")]).Calls.Select(call => call.Id)
        );
    }

    /// <summary>
    /// If a checker finds a violation after the run has ended, the report still shows the node events up to the offending call,
    /// interleaved with the calls. Collecting them must not change the hash of the run's events, which is used to verify
    /// determinism.
    /// </summary>
    [Fact]
    [Trait("Category", "Long")]
    public void AFailureReportShowsEventsAroundItsCallWithoutChangingTheHash()
    {
        RunCase run = RunCase.Draw(5);
        run = RunCase.Draw(5, run.Plan with { DurationMs = 5_000, HealsMajorityFirst = false });
        using SeedRun silent = run.Prepare();
        silent.Run();
        Assert.Equal("", RunVerdict.After(silent).Calls);
        using SeedRun watched = run.Prepare();
        var seen = new List<string>();
        watched.Watch = seen.Add;
        watched.Run();
        Assert.Equal(silent.Hash, watched.Hash);

        Operation named = watched.History.Operations.First(call => call is { Kind: OperationKind.Enqueue, IsOk: true });
        watched.Findings.Record(new PropertyViolatedException($"P1: {named} is lost"));
        Assert.Contains(seen, line => line.Contains($" ms  {CallText.Invocation(named)}", StringComparison.Ordinal));
        string report = RunVerdict.After(watched).Describe();
        Assert.Contains(
            $"\n> #{named.Id, -5} {named.InvokedNs / 1e6:F3} to {named.ReturnedNs / 1e6:F3}  client {named.Client}, "
                + $"node {named.Node}: Enqueue",
            report,
            StringComparison.Ordinal
        );
        Assert.Contains(
            $" ms  > #{named.Id} client {named.Client} calls node {named.Node}: Enqueue",
            report,
            StringComparison.Ordinal
        );
        Assert.Contains(
            " ms  node 1  ",
            report[..report.IndexOf("(the last lines of the run", StringComparison.Ordinal)],
            StringComparison.Ordinal
        );
    }

    private Operation Add(OperationKind kind, int job = 0, ulong fence = 0, string? key = null, int client = 1)
    {
        int id = _calls.Count + 1;
        JobId? named = job == 0 ? null : new JobId((ulong)job, default, 0);
        var call = new Operation
        {
            Id = id,
            Client = client,
            Node = 2,
            Kind = kind,
            Shard = default,
            Queue = "q0",
            InvokedNs = id * 1_000_000L,
            ReturnedNs = (id * 1_000_000L) + 500_000,
            IdempotencyKey = key,
            Job = kind == OperationKind.Enqueue ? null : named,
            Jobs = kind == OperationKind.Enqueue ? [new RequestedJob { Payload = "\"p\"", Job = named }] : [],
            Fence = fence,
            End = OperationEnd.Applied,
            Index = new Primitives.LogIndex(id),
            Response = kind == OperationKind.Ack ? $"Ok at {id}\n  Ok" : null,
        };
        _calls.Add(call);
        return call;
    }
}
