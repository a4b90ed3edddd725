using RaftQueue.Jobs;

namespace RaftQueue.Checkers;

/// <summary>Checks groups, dependencies, follow-up jobs and waits from the clients' history alone. O(n log n).</summary>
/// <remarks>
/// These rules are stricter than those in <see cref="Verdicts"/>, because they assume the real-process flow workload: every write
/// is valid and is repeated until its outcome is known, payloads and results are unique, groups have one slot, and no job is
/// delayed, retried manually, cancelled or removed, or runs out of attempts.
/// </remarks>
public static class FlowChecker
{
    public static IReadOnlyList<(string Property, Action<RunRecord> Check)> All { get; } =
    [
        ("P7", CheckGroups),
        ("P11", CheckOutcomes),
        ("P13", CheckCreatedOnce),
        ("P15", static record => CheckLeases(record, "P15", afterWait: false)),
        ("P22", static record => CheckLeases(record, "P22", afterWait: true)),
    ];

    /// <summary>Returns the payloads of the jobs that the calls enqueued, directly or as follow-up jobs.</summary>
    public static HashSet<string> AcceptedPayloads(IEnumerable<Operation> calls) =>
        [.. calls.Where(call => call.IsOnLease ? call.TokenAccepted : call.IsOk).SelectMany(PayloadsOf)];

    /// <summary>Returns each job of a group with its predecessor. The ids of a queue are in enqueue order.</summary>
    internal static IEnumerable<(JobId Earlier, JobId Later)> GroupNeighbors(RunRecord record) =>
        from call in record.History.Ok(OperationKind.Enqueue)
        from asked in call.Jobs
        where asked.Group is not null
        orderby asked.Job!.Value.Sequence
        group asked.Job!.Value.Key() by (call.Queue, asked.Group) into jobs
        from pair in jobs.Zip(jobs.Skip(1))
        select pair;

    private static IEnumerable<string> PayloadsOf(Operation call) =>
        call.Jobs.Select(asked => asked.Payload).Concat(call.FollowUps.Select(followUp => followUp.PayloadText));

    /// <summary>Checks that no job is leased before the last lease of its predecessor in the group has ended.</summary>
    private static void CheckGroups(RunRecord record)
    {
        foreach ((JobId earlier, JobId later) in GroupNeighbors(record))
        {
            if (record.GrantsByJob[later].FirstOrDefault() is not ({ } lease, { } grant))
                continue;
            Operation? last = record.EndingsByJob[earlier].LastOrDefault();
            Require.That(
                last is not null && !last.IsAfter(lease),
                $"P7: {grant} was granted in {lease}, before job {earlier} of its group had finished: {last}"
            );
        }
    }

    /// <summary>Checks that every write was accepted, and that every job succeeded unless it had to die.</summary>
    private static void CheckOutcomes(RunRecord record)
    {
        foreach (Operation call in record.History.Operations.Where(call => call.Kind != OperationKind.Lease))
            Require.That(call.IsOk, $"P11: a valid request was never accepted: {call} {call.KeyBody} {call.Rejection}");
        foreach ((int node, IReadOnlyDictionary<JobId, JobSnapshot> jobs) in record.FinalJobs)
        {
            foreach ((JobId id, JobSnapshot job) in jobs)
            {
                JobState expected = CausesOfDeath(record, id, []).Any() ? JobState.Dead : JobState.Succeeded;
                Require.That(job.State == expected, $"P11: job {id} is {job.State} instead of {expected} on node {node}");
            }
        }
    }

    /// <summary>Checks that a requested job exists once if its call took effect, and otherwise does not exist.</summary>
    private static void CheckCreatedOnce(RunRecord record)
    {
        HashSet<string> accepted = AcceptedPayloads(record.History.Operations);
        foreach ((int node, IReadOnlyDictionary<JobId, JobSnapshot> jobs) in record.FinalJobs)
        {
            ILookup<string, JobSnapshot> byPayload = jobs.Values.ToLookup(job => job.Payload, StringComparer.Ordinal);
            foreach (Operation call in record.History.Operations)
            {
                foreach (string payload in PayloadsOf(call))
                {
                    (int count, int expected) = (byPayload[payload].Count(), accepted.Contains(payload) ? 1 : 0);
                    Require.That(
                        count == expected,
                        $"P13: node {node} has {count} jobs {payload} instead of {expected} after {call}"
                    );
                }
            }
        }
    }

    /// <summary>Checks that each lease follows the end of all its dependencies, and lists exactly their outcomes.</summary>
    /// <param name="afterWait">Selects the leases of jobs that have waited, or all other leases.</param>
    private static void CheckLeases(RunRecord record, string property, bool afterWait)
    {
        foreach ((Operation lease, Grant grant) in record.History.Grants)
        {
            List<DependencyEdge> edges =
            [
                .. record.Edges[grant.Job.Key()].Where(edge => edge.Precedes(lease, grant)).OrderBy(edge => edge.IsWait),
            ];
            if (edges.Exists(edge => edge.IsWait) != afterWait)
                continue;
            var expected = new List<SeenDependency>();
            foreach (DependencyEdge edge in edges)
            {
                SeenDependency? outcome = OutcomeBefore(record, edge, lease);
                Require.That(
                    outcome is not null,
                    $"{property}: {grant} was granted in {lease}, but had to wait for job {edge.Dependency}"
                );
                expected.Add(outcome);
            }

            Require.That(
                grant.Dependencies.Select(seen => seen with { Id = seen.Id.Key() }).SequenceEqual(expected),
                $"{property}: {grant} lists [{string.Join(", ", grant.Dependencies)}] instead of [{string.Join(", ", expected)}]"
            );
        }
    }

    /// <summary>Returns the outcome that met a dependency before a lease, or null if the dependency was not met.</summary>
    private static SeenDependency? OutcomeBefore(RunRecord record, DependencyEdge edge, Operation lease)
    {
        if (edge.Dependency is not { } id)
            return null;
        if (record.SuccessesOf(id).FirstOrDefault(call => !call.IsAfter(lease)) is { } success)
            return new SeenDependency(id, JobState.Succeeded, success.Result);
        bool isMet = edge.RunsAfterFailure && CausesOfDeath(record, id, []).Any(nack => !nack.IsAfter(lease));
        return isMet ? new SeenDependency(id, JobState.Dead, null) : null;
    }

    /// <summary>Returns the nacks that made the job die, directly or through its dependencies.</summary>
    /// <param name="visited">Ends the search in a cycle, which appears if a faulty cluster gives two jobs the same id.</param>
    private static IEnumerable<Operation> CausesOfDeath(RunRecord record, JobId job, HashSet<JobId> visited) =>
        record
            .Edges[job]
            .Where(edge => edge is { RunsAfterFailure: false, Dependency: { } id } && visited.Add(id))
            .SelectMany(edge => CausesOfDeath(record, edge.Dependency!.Value, visited))
            .Concat(record.EndingsByJob[job].Where(call => call.Dead));
}
