using FsCheck;
using FsCheck.Fluent;
using RaftQueue.Nemesis;

namespace RaftQueue.Failover;

/// <summary>The input of one run: what the application's customers do, and the faults that occur meanwhile.</summary>
internal sealed record Scenario(IReadOnlyList<Activity> Workload, Schedule Schedule)
{
    public const int Workers = 2;

    public string WorkloadText => string.Join("; ", Workload);

    /// <summary>
    /// Generates scenarios. A round of faults takes about a minute, in which the leader, a follower, all followers, all nodes and
    /// a worker are each killed, frozen and stopped. The leader is hit twice as often, because only its faults need an election.
    /// </summary>
    public static Gen<Scenario> Generate(int seconds)
    {
        TargetRole[] roles = [TargetRole.Leader, TargetRole.Leader, TargetRole.Follower, TargetRole.Followers, TargetRole.Nodes];
        Gen<FaultTarget>[] targets =
        [
            .. roles.Select(role => Gen.Constant(new FaultTarget(role))),
            Gen.Choose(1, Workers).Select(worker => new FaultTarget(TargetRole.Worker, worker)),
        ];
        FaultKind[] kinds = [FaultKind.Kill, FaultKind.Pause, FaultKind.Stop];
        Gen<Fault>[] round = [.. kinds.SelectMany(_ => targets, (kind, each) => each.Select(target => new Fault(kind, target)))];
        return Activity
            .Workloads()
            .Zip(Schedule.Generate(round, seconds), (workload, schedule) => new Scenario(workload, schedule));
    }

    /// <summary>Parses the format of <see cref="WorkloadText"/>.</summary>
    /// <exception cref="FormatException">The text is invalid.</exception>
    public static IReadOnlyList<Activity> ParseWorkload(string text) =>
        [.. text.Split(';', StringSplitOptions.TrimEntries).Select(Activity.Parse)];

    /// <summary>
    /// Returns the candidates for shrinking. Fewer faults come first, because they make every later run shorter.
    /// </summary>
    public IEnumerable<Scenario> Smaller()
    {
        if (Schedule.Faults.Count > 0)
            yield return this with
            {
                Schedule = new Schedule([]),
            };
        foreach (Schedule shorter in Schedule.Shorter())
            yield return this with
            {
                Schedule = shorter,
            };
        foreach (IReadOnlyList<Activity> fewer in Schedule.WithoutChunks(Workload))
            yield return this with
            {
                Workload = fewer,
            };
        foreach ((int index, Activity activity) in Workload.Index())
        {
            foreach (Activity smaller in activity.Smaller())
                yield return this with
                {
                    Workload = [.. Workload.Take(index), smaller, .. Workload.Skip(index + 1)],
                };
        }
    }

    public override string ToString() => $"--workload \"{WorkloadText}\" --schedule \"{Schedule}\"";
}
