namespace RaftQueue.Checkers;

/// <summary>Counts the cases that <see cref="FlowChecker"/> examines. A count of zero shows that a rule was not tested.</summary>
public static class FlowEvidence
{
    public static IReadOnlyList<(string What, int Count)> Of(RunRecord record, int shards)
    {
        ArgumentNullException.ThrowIfNull(record);
        List<DependencyEdge> met =
        [
            .. record
                .Edges.SelectMany(edges => edges)
                .Where(edge => record.GrantsByJob[edge.Job].Any(pair => edge.Precedes(pair.Call, pair.Grant))),
        ];
        List<Operation> withFollowUps = [.. record.History.Operations.Where(call => call.FollowUps.Count > 0)];
        List<(string, int)> counts =
        [
            (
                "P7 jobs that waited for their group",
                FlowChecker
                    .GroupNeighbors(record)
                    .Count(pair =>
                        record
                            .EndingsByJob[pair.Earlier]
                            .Any(ending => ending.IsAfter(record.EnqueuesByJob[pair.Later].First().Call))
                    )
            ),
            (
                "P13 repeated calls with follow-up jobs",
                withFollowUps
                    .Where(call => call.TokenAccepted)
                    .GroupBy(call => (call.Job, call.Fence))
                    .Count(calls => calls.Skip(1).Any())
            ),
            (
                "P13 calls with follow-up jobs on a lost lease",
                withFollowUps.Count(call => call is { IsOk: true, TokenAccepted: false })
            ),
        ];
        AddByShard("P13 follow-up jobs", [.. record.Created.Values.Select(job => job.Id.Shard != job.Parent?.Shard)]);
        AddByShard("P15 dependencies of leased jobs", [.. met.Where(edge => !edge.IsWait).Select(CrossesShards)]);
        counts.Add(("P22 children of resumed jobs", met.Count(edge => edge is { IsWait: true, Call.FollowUps.Count: > 0 })));
        AddByShard(
            "P22 events of resumed jobs",
            [.. met.Where(edge => edge is { IsWait: true, Call.FollowUps.Count: 0 }).Select(CrossesShards)]
        );
        return counts;

        void AddByShard(string what, bool[] crossesShards)
        {
            counts.Add(($"{what} within a shard", crossesShards.Count(crosses => !crosses)));
            if (shards > 1)
                counts.Add(($"{what} across shards", crossesShards.Count(crosses => crosses)));
        }
    }

    private static bool CrossesShards(DependencyEdge edge) => edge.Job.Shard != edge.Dependency?.Shard;
}
