using RaftQueue.Checkers;
using RaftQueue.Consensus;
using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Harness;

/// <summary>Runs the simulator's checkers on a history recorded from real processes.</summary>
internal static class HistoryVerifier
{
    /// <summary>
    /// The liveness deadline: the cluster must acknowledge a call within this time after the last fault has ended. A client may
    /// first have to give up a request that the fault has swallowed.
    /// </summary>
    private static readonly double RecoverySeconds = Outages.MaxSeconds + HistoryClient.RequestTimeout.TotalSeconds;

    /// <summary>Returns each checker's finding, which is null if its property holds.</summary>
    /// <param name="finalJobs">For each node, every job that any call named, as read after the drain.</param>
    /// <param name="healedNs">The time at which the last fault ended.</param>
    /// <param name="shards">The logs of each shard, or none to check the history without them.</param>
    public static IReadOnlyList<(string Property, string? Finding)> Verify(
        History history,
        IReadOnlyDictionary<int, IReadOnlyDictionary<JobId, JobSnapshot>> finalJobs,
        long? healedNs,
        params IReadOnlyList<ShardLogs> shards
    )
    {
        var found = new List<(string, string?)>();
        GroundTruth? truth = null;
        if (shards.Count > 0)
        {
            List<ReadOnlyMemory<byte>[]> logs =
            [
                .. shards.Select(shard => shard.ByNode.Values.First().Select(entry => entry.Bytes).ToArray()),
            ];
            found.AddRange(shards.Select(shard => ("P10", Try(() => CheckLogs(shard.ByNode)))));
            string? lost = Try(() => CheckResponsesAreInLog(history, logs));
            found.Add(("P1", lost));
            // Replay the log only if it covers all responses, because a response with an index beyond its end cannot be compared
            // with the reference model.
            if (lost is null)
                found.Add(("P10", Try(() => truth = GroundTruth.Replay(history, logs))));
            foreach (ShardGroundTruth replayed in truth?.Shards ?? [])
            {
                if (shards[replayed.Shard.Value].StateHash is { } hash)
                    found.Add(("P10", Try(() => CheckState(replayed, hash))));
            }
        }

        double healed = healedNs / 1e9 ?? Clock.Now;
        double stalledSeconds = Clock.Now - healed - MachineStalls.RunningSeconds(healed, Clock.Now);
        var record = new RunRecord(history)
        {
            FinalJobs = finalJobs,
            HealedNs = healedNs,
            RecoveryNs = (long)(1e9 * (RecoverySeconds + stalledSeconds)),
            Truth = truth,
            Created = FollowUpsIn(finalJobs),
        };
        found.AddRange(Verdicts.Of(record));
        // Check that every lease that its client never received was revoked. A lease that was requested before the last fault
        // ended may expire instead, because the node that requested it may have died before revoking it.
        if (truth is not null)
            found.Add(
                (
                    "P2",
                    Try(() => DefiniteChecker.Check(record, grant => healedNs is null || MayExpire(grant.Call!, healedNs.Value)))
                )
            );
        return found;
    }

    /// <summary>Returns the part of a run that <see cref="FlowChecker"/> checks.</summary>
    /// <param name="flowJobs">For each node, all jobs of <see cref="FlowQueues"/> after the drain.</param>
    public static RunRecord FlowsOf(
        IEnumerable<Operation> calls,
        IReadOnlyDictionary<int, IReadOnlyDictionary<JobId, JobSnapshot>> flowJobs
    ) => new(new History(calls.Where(FlowQueues.Includes))) { FinalJobs = flowJobs, Created = FollowUpsIn(flowJobs) };

    public static IEnumerable<(string Property, string? Finding)> VerifyFlows(RunRecord flows) =>
        FlowChecker.All.Select(rule => (rule.Property, Try(() => rule.Check(flows))));

    /// <summary>Returns every job named in a request or a response.</summary>
    public static IReadOnlySet<JobId> JobsOf(IEnumerable<Operation> calls)
    {
        var ids = new HashSet<JobId>();
        foreach (Operation call in calls)
        {
            if (call.Job is { } job)
                ids.Add(job);
            foreach (RequestedJob asked in call.Jobs)
            {
                if (asked.Job is { } named)
                    ids.Add(named);
            }

            foreach (Grant grant in call.Grants)
                ids.Add(grant.Job);
        }

        return ids;
    }

    private static Dictionary<JobId, CreatedJob> FollowUpsIn(
        IReadOnlyDictionary<int, IReadOnlyDictionary<JobId, JobSnapshot>> finalJobs
    ) =>
        finalJobs
            .Values.Take(1)
            .SelectMany(jobs => jobs)
            .Where(job => job.Value.Parent is not null)
            .ToDictionary(
                job => job.Key,
                job => new CreatedJob(job.Key, job.Value.Parent!.Value with { Slot = 0 }, job.Value.Payload)
            );

    /// <summary>Checks that no response refers to an index beyond the end of the log.</summary>
    private static void CheckResponsesAreInLog(History history, List<ReadOnlyMemory<byte>[]> logs)
    {
        foreach (Operation call in history.Operations)
        {
            int last = logs[call.Shard.Value].Length;
            Require.That(call.Index.Value <= last, $"P1: the log ends at {last}: {call}");
        }
    }

    /// <summary>Checks that all nodes have identical logs.</summary>
    private static void CheckLogs(IReadOnlyDictionary<int, IReadOnlyList<LogEntry>> logs)
    {
        var raft = new RaftChecker();
        foreach ((int node, IReadOnlyList<LogEntry> entries) in logs)
        {
            foreach (LogEntry entry in entries)
                raft.OnCommitted(default, new NodeId(node), entry.Index.Value, Crc32C.Compute(entry.Bytes.Span));
            Require.That(
                entries.Count == logs.Values.First().Count,
                $"P10: node {node} has {entries.Count} entries, others {logs.Values.First().Count}"
            );
        }
    }

    /// <summary>Checks that the nodes' state equals the state produced by replaying their log.</summary>
    private static void CheckState(ShardGroundTruth replayed, ulong hash) =>
        Require.That(
            replayed.StateHash == hash,
            $"P10: in shard {replayed.Shard}, the state hashes to {hash:x16}, but the replayed log to {replayed.StateHash:x16}"
        );

    private static string? Try(Action check)
    {
        try
        {
            check();
            return null;
        }
        catch (PropertyViolatedException violated)
        {
            return violated.Message;
        }
    }

    /// <summary>
    /// Returns whether it is acceptable that a lease granted to this call, but never received by the client, expired instead of
    /// being revoked. That is so if the call began before the faults were healed or its outcome is unknown, because a node
    /// revokes a disconnected client's lease only if it has sent no part of the response.
    /// </summary>
    private static bool MayExpire(Operation call, long healedNs) => call.InvokedNs < healedNs || call.End == OperationEnd.Info;
}
