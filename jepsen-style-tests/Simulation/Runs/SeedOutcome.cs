using RaftQueue.Checkers;
using RaftQueue.Checkers.Model;

namespace RaftQueue.Simulation;

/// <summary>The result and statistics of one simulated run.</summary>
/// <param name="Failure">
/// Null if all properties held; otherwise the violated properties, the observations and the timeline.
/// </param>
/// <param name="Pages">How often the nodes' state pages were compared with each other.</param>
/// <param name="Hash">A hash of all events, which is the same for every run of the seed.</param>
internal sealed record SeedOutcome(
    ulong Seed,
    string? Failure,
    ulong Hash,
    double SimulatedSeconds,
    long Events,
    PagesCompared Pages,
    IReadOnlyDictionary<FaultKind, int> Faults,
    IReadOnlyDictionary<FaultKind, int> Skipped,
    IReadOnlyDictionary<OperationKind, int> Operations,
    IReadOnlyDictionary<string, int> Rejections
)
{
    /// <summary>The simulated seconds from the start of the run until all faults were healed.</summary>
    public required double FaultSeconds { get; init; }

    public required RecoveryTimes Times { get; init; }

    /// <summary>
    /// How long after their due time jobs became ready, in milliseconds: for all jobs, and for those due after the faults healed.
    /// </summary>
    public required (IReadOnlyList<long> All, IReadOnlyList<long> Healed) LateMs { get; init; }

    public required RunTally Tally { get; init; }

    /// <summary>Whether FsCheck generated the run.</summary>
    public bool IsProperty { get; init; }

    /// <summary>
    /// Counts how often timers, such as due times and lease expiries, fell behind because more were due than the state machine
    /// fires per log entry.
    /// </summary>
    public required ModelBacklog Behind { get; init; }

    public bool Passed => Failure is null;

    /// <summary>Runs a seed. Any error is reported as the outcome's failure.</summary>
    public static SeedOutcome Of(ulong seed, Func<SeedRun> create)
    {
        using SeedRun run = create();
        var verdict = RunVerdict.Of(run);
        SeedOutcome outcome = Of(seed, run);
        return !verdict.Failed
            ? outcome
            : outcome with
            {
                Failure =
                    $"FAILED  seed {seed}: {verdict.Headline}\n"
                    + $"replay: dotnet run -c Release --project jepsen-style-tests/Simulation -- --seed {seed} --verbose\n"
                    + $"shrink: dotnet run -c Release --project jepsen-style-tests/Simulation -- --shrink {seed}\n"
                    + $"{verdict.Describe()}",
            };
    }

    /// <summary>Collects the statistics of a run that has ended. The caller sets the failure, if any.</summary>
    public static SeedOutcome Of(ulong seed, SeedRun run)
    {
        var operations = run
            .History.Operations.GroupBy(operation => operation.Kind)
            .ToDictionary(kind => kind.Key, kind => kind.Count());
        var rejections = run
            .History.Operations.Where(operation => operation.Rejection is not null)
            .GroupBy(operation => operation.Rejection!)
            .ToDictionary(why => why.Key, why => why.Count());
        return new SeedOutcome(
            seed,
            null,
            run.Hash,
            run.SimulatedSeconds,
            run.Events,
            run.Pages,
            run.FaultsInjected,
            run.FaultsSkipped,
            operations,
            rejections
        )
        {
            FaultSeconds = run.FaultSeconds,
            Times = run.Times,
            LateMs = run.LateMs,
            Tally = run.Tally,
            Behind = run.Behind,
        };
    }
}
