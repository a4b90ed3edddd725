using System.Globalization;
using RaftQueue.Checkers;
using RaftQueue.Checkers.Model;

namespace RaftQueue.Simulation;

/// <summary>Coverage counters that show what the runs actually checked. Not thread-safe.</summary>
internal sealed class RunTally
{
    /// <summary>
    /// The key in <see cref="Majority"/> for the runs that actually checked, rather than skipped checking, that a bare majority
    /// of the nodes makes progress while the others stay broken.
    /// </summary>
    public const string MajorityMade = "made";

    public int Runs { get; private set; } = 1;

    /// <summary>
    /// The number of restarts after which the node's recovered data was checked against what it had stored before.
    /// </summary>
    public int StartsChecked { get; private set; }

    /// <summary>The number of restarts counted in <c>StartsChecked</c> at which the node's disk was corrupted.</summary>
    public int StartsCorrupted { get; private set; }

    /// <summary>
    /// The number of restarts that were not checked because the log was corrupted in two places, which a node cannot always
    /// detect.
    /// </summary>
    public int StartsUnchecked { get; private set; }

    /// <summary>Failed starts, by cause.</summary>
    public SortedDictionary<string, int> StartsThatFailed { get; } = new(StringComparer.Ordinal);

    /// <summary>Nodes that had corrupted disks when the faults ended and recovered on their own.</summary>
    public int CorruptedNodesRecovered { get; private set; }

    /// <summary>Corrupted copies of the hard state, by kind of corruption.</summary>
    public SortedDictionary<string, int> HardStates { get; } = new(StringComparer.Ordinal);

    /// <summary>The number of node processes that ended and were restarted.</summary>
    public int LivesEnded { get; set; }

    /// <summary>
    /// The number of node processes that ended before the checkers could observe their last step. It should be 0.
    /// </summary>
    public int LivesUnseen { get; set; }

    public NetworkEffectTally NetworkEffects { get; } = new();

    /// <summary>The number of runs in quorum-memory mode, in which nodes acknowledge entries before syncing them.</summary>
    public int RunsFromMemory { get; set; }

    /// <summary>
    /// The number of power losses that hit a node with unsynced log entries, in runs where nodes acknowledge entries before
    /// syncing them.
    /// </summary>
    public int TailsLost { get; set; }

    public long Evictions { get; set; }

    /// <summary>Runs that evicted at least one page.</summary>
    public int RunsThatEvict { get; private set; }

    /// <summary>
    /// The number of runs that were configured to first remove the faults from only a minimal majority of the nodes, and to check
    /// that this majority makes progress alone.
    /// </summary>
    public int MajorityWanted { get; private set; }

    /// <summary>
    /// The outcomes of the check that a bare majority makes progress while the other nodes stay broken: how often it was carried
    /// out, and how often it was skipped for each reason.
    /// </summary>
    public SortedDictionary<string, int> Majority { get; } = new(StringComparer.Ordinal);

    /// <summary>
    /// The number of client calls made during the phase in which faults had ended on only a bare majority of the nodes.
    /// </summary>
    public long CallsDuringMajority { get; set; }

    /// <summary>
    /// Counts, by outcome, the checks that a queue makes progress while only a bare majority of the nodes has recovered from
    /// faults. Skipped checks are counted too.
    /// </summary>
    public SortedDictionary<string, int> Queues { get; } = new(StringComparer.Ordinal);

    /// <summary>Runs in which a bit flipped in a node's state and all nodes converged again.</summary>
    public int StatesCorrupted { get; set; }

    /// <summary>
    /// The number of times a node stopped because its state differed from the state of a majority of the nodes.
    /// </summary>
    public int NodesOutvoted { get; set; }

    /// <summary>
    /// The number of times a node stopped and rebuilt its state by replaying the log, because the nodes' states differed and no
    /// majority agreed on one.
    /// </summary>
    public int NodesReplayed { get; set; }

    /// <summary>
    /// Counts, by description, the outcomes of the checks made after all faults had healed, such as new jobs, waiting requests
    /// and restored backups.
    /// </summary>
    public SortedDictionary<string, int> Healed { get; } = new(StringComparer.Ordinal);

    /// <summary>Counts the runs that mix releases, and their rollbacks, upgrade requests and version stops.</summary>
    public SortedDictionary<string, int> Upgrades { get; } = new(StringComparer.Ordinal);

    /// <summary>Calls that succeeded, by kind, whether or not the client received the response.</summary>
    public SortedDictionary<string, int> Accepted { get; } = new(StringComparer.Ordinal);

    /// <summary>Counts the jobs that manual retries and bulk changes affected, according to the reference model.</summary>
    public ModelCoverage Steered { get; } = new();

    public Exemptions Exemptions { get; } = new();

    public static RunTally Empty() => new() { Runs = 0 };

    public void WantsMajority() => MajorityWanted++;

    public void Record(StartChecker starts, CorruptDiskScan corruptDisks, DiskFaults disks)
    {
        foreach ((string way, int times) in disks.HardStates)
            Count(HardStates, way, times);
        StartsChecked = starts.Checked;
        StartsCorrupted = starts.Corrupted;
        StartsUnchecked = starts.Unchecked;
        Exemptions.Count(Exemption.LogCorruptedTwice, starts.Unchecked);
        foreach ((string why, int times) in starts.Failed)
            Count(StartsThatFailed, why, times);
        CorruptedNodesRecovered = corruptDisks.Count;
    }

    public static void Count(SortedDictionary<string, int> counts, string what, int times = 1) =>
        counts[what] = counts.GetValueOrDefault(what) + times;

    public void Add(RunTally run)
    {
        StartsChecked += run.StartsChecked;
        StartsUnchecked += run.StartsUnchecked;
        StartsCorrupted += run.StartsCorrupted;
        CorruptedNodesRecovered += run.CorruptedNodesRecovered;
        foreach ((string why, int times) in run.StartsThatFailed)
            Count(StartsThatFailed, why, times);
        foreach ((string way, int times) in run.HardStates)
            Count(HardStates, way, times);
        NetworkEffects.Add(run.NetworkEffects);
        RunsFromMemory += run.RunsFromMemory;
        TailsLost += run.TailsLost;
        LivesEnded += run.LivesEnded;
        LivesUnseen += run.LivesUnseen;
        MajorityWanted += run.MajorityWanted;
        foreach ((string what, int times) in run.Majority)
            Count(Majority, what, times);
        CallsDuringMajority += run.CallsDuringMajority;
        foreach ((string what, int times) in run.Queues)
            Count(Queues, what, times);
        StatesCorrupted += run.StatesCorrupted;
        NodesOutvoted += run.NodesOutvoted;
        NodesReplayed += run.NodesReplayed;
        foreach ((string what, int times) in run.Healed)
            Count(Healed, what, times);
        foreach ((string what, int times) in run.Accepted)
            Count(Accepted, what, times);
        foreach ((string what, int times) in run.Upgrades)
            Count(Upgrades, what, times);
        Steered.Add(run.Steered);
        Exemptions.Add(run.Exemptions);
        Runs += run.Runs;
        Evictions += run.Evictions;
        RunsThatEvict += run.Evictions > 0 ? 1 : 0;
    }

    public override string ToString() =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"messages affected by network conditions: {NetworkEffects}, of {Runs}\n"
                + $"accepted: {Join(Accepted)}\n"
                + $"jobs affected by retries and bulk changes: {Steered}\n"
                + $"node processes: {LivesEnded} ended, {LivesUnseen} with an unobserved last step\n"
                + $"restarts after faults: {StartsChecked} checked, {StartsCorrupted} of them on a corrupted disk; "
                + $"{StartsUnchecked} unchecked (log corrupted in two places); failed: {Join(StartsThatFailed)}\n"
                + $"corrupted hard state copies: {Join(HardStates)}\n"
                + $"still corrupted when faults ended: {CorruptedNodesRecovered} nodes\n"
                + $"quorum-memory: {RunsFromMemory} runs, with {TailsLost} power losses on nodes with unsynced entries\n"
                + $"evicted pages: {Evictions}, in {RunsThatEvict} of {Runs} runs\n"
                + $"states with a flipped bit: {StatesCorrupted}; {NodesOutvoted} nodes were outvoted, "
                + $"{NodesReplayed} replayed the log because no majority could decide\n"
                + $"upgrades: {Join(Upgrades)}\n"
                + $"majority only: planned in {MajorityWanted} of {Runs} runs, {Join(Majority)}; queues: {Join(Queues)}; "
                + $"concurrent client calls: {CallsDuringMajority}\n"
                + $"after all faults had healed: {Join(Healed)}\n"
                + $"exemptions used (see EXEMPTIONS.md): {Exemptions}"
        );

    private static string Join(SortedDictionary<string, int> counts) =>
        counts.Count == 0
            ? "none"
            : string.Join(", ", counts.Select(pair => string.Create(CultureInfo.InvariantCulture, $"{pair.Key} {pair.Value}")));
}
