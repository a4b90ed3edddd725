using System.Net.Sockets;
using RaftQueue.Client;
using RaftQueue.Harness;
using RaftQueue.Nemesis;

namespace RaftQueue.Failover;

/// <summary>The verdicts on one run of a scenario.</summary>
/// <param name="Directory">The directory with the data, events and logs of the run.</param>
/// <param name="Checks">Each promise with its verdict, and the number of cases that its checker examined.</param>
/// <param name="Summary">The summary for the report; null if the run was aborted.</param>
internal sealed record ScenarioResult(
    string Directory,
    IReadOnlyList<(Guarantee Guarantee, int Cases)> Checks,
    RunSummary? Summary
)
{
    private const string CallsSucceed = "A call that the client retries succeeds once the faults are healed";
    private const string ProcessesRecover = "Nodes and workers stop when they are asked to, and run again after a restart";

    public IReadOnlyList<Guarantee> Broken => [.. Checks.Select(check => check.Guarantee).Where(one => one.Finding is not null)];

    /// <summary>Runs a scenario in a new directory, and checks every promise.</summary>
    public static ScenarioResult Of(Scenario scenario, Options options, string directory)
    {
        using var run = new ScenarioRun(options, directory);
        Observations seen;
        try
        {
            seen = run.RunAsync(scenario).GetAwaiter().GetResult();
        }
        catch (Exception exception) when (exception is IOException or SocketException or RaftQueueException)
        {
            return new(directory, [(new Guarantee(ProcessesRecover, exception.Message), 1)], Summary: null);
        }

        (Guarantee Guarantee, int Cases)[] checks =
        [
            .. Promise.All.Select(promise => promise.Verify(seen)),
            (new Guarantee(CallsSucceed, run.FailedCalls is [var failed, ..] ? failed : null), seen.Callers.Calls.Count),
        ];
        Call[] writes = [.. seen.Callers.Calls.Where(call => call.Operation != "get")];
        double wallClockOffset = Clock.Now - (CallerLog.WallClockMs / 1000.0);
        var summary = new RunSummary
        {
            Description =
                $"In this test, an application on the {options.Language} client enqueued and handled jobs while machines and "
                + "workers were killed, frozen and shut down deliberately.",
            Nodes = options.Nodes,
            Start = writes.Select(call => call.Sent).DefaultIfEmpty(Clock.Now).Min(),
            Guarantees = [.. checks.Select(check => check.Guarantee)],
            ReplayCommand = options.CommandFor(scenario),
            Jobs = seen.Stored.Count,
            Writes = [.. writes.Select(call => (call.Sent, call.Received))],
            Accepted = [.. writes.SelectMany(call => Enumerable.Repeat(call.Received, call.Jobs))],
            Finished =
            [
                .. seen
                    .Runs.Select(each => each.Ended)
                    .OfType<HandlerEvent>()
                    .Select(end => wallClockOffset + (end.AtMs / 1000.0)),
            ],
            NewLeaders = run.NewLeaders,
            Faults = [.. ClusterCheckers.ImpactsOf(seen)],
        };
        return new(directory, checks, summary);
    }
}
