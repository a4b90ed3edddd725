using System.Diagnostics.Metrics;
using RaftQueue.Runtime;
using RaftQueue.Server.Hosting;

namespace RaftQueue.Server.Observability;

/// <summary>Metrics about a node and its shards, which are read at collection time.</summary>
internal static class NodeMetrics
{
    /// <summary>How long a connected voter may leave the leader's heartbeats unanswered and still count as reachable.</summary>
    internal const long MaxSilenceMs = 30_000;

    public static void Add(Meter meter, ServerContext server)
    {
        meter.CreateObservableGauge(
            "raftqueue.ready",
            () => server.IsReady ? 1 : 0,
            null,
            "1 if this node is ready to serve all requests."
        );
        if (server.Options.PeerTls is { } certificate)
        {
            meter.CreateObservableGauge(
                "raftqueue.peer_certificate.expires.timestamp",
                () => certificate.Tls.ExpiresAt.ToUnixTimeSeconds(),
                "s",
                "Expiry time of the certificate that this node presents to its peers."
            );
        }

        if (server.Options.HttpsCertificate is { } https)
        {
            meter.CreateObservableGauge(
                "raftqueue.https_certificate.expires.timestamp",
                () => https.ExpiresAt.ToUnixTimeSeconds(),
                "s",
                "Expiry time of the certificate that this node presents to its clients."
            );
        }

        Add(meter, server.Node.Status);
    }

    public static void Add(Meter meter, Func<NodeStatus> status)
    {
        meter.CreateObservableGauge(
            "raftqueue.disk_full",
            () => status().IsDiskFull ? 1 : 0,
            null,
            "1 while the disk has no space for the log or the state. New work is rejected or handled by other nodes."
        );
        meter.CreateObservableGauge(
            "raftqueue.other_cluster.nodes",
            () => status().OtherClusterNodes,
            "{node}",
            "Nodes that this node rejects because they belong to another cluster with the same name."
        );
        meter.CreateObservableGauge(
            "raftqueue.cluster_time.offset",
            () => status().ClusterTimeOffsetMs / 1e3,
            "s",
            "How far cluster time is ahead of this node's clock. Negative if it is behind."
        );
        meter.CreateObservableGauge(
            "raftqueue.loop.longest_turn",
            () => status().Loops.Select(loop => Of("loop", loop.Name, loop.LongestTurnMicroseconds / 1e6)),
            "s",
            "Duration of the longest loop iteration in the last minute, including the running one."
        );

        MemberMetrics.Add(meter, status);
        var shards = new ShardInstruments(meter, status);
        AddReplicationMetrics(shards);
        AddQuorumMetrics(shards);
        AddTimerMetrics(shards);
        AddRepairAndTransferMetrics(shards);
        AddStorageMetrics(shards);
        AddCapacityMetrics(shards);
    }

    private static void AddCapacityMetrics(ShardInstruments shards)
    {
        shards.Counter(
            "raftqueue.deferred_outcomes",
            "{outcome}",
            shard => shard.DeferredOutcomes,
            "Acks and similar calls that were not applied because their follow-up jobs did not fit. Counted by the leader."
        );
        shards.Counter(
            "raftqueue.history.removed_jobs",
            "{job}",
            shard => shard.JobsRemovedEarly,
            "Succeeded jobs that were removed early to make room for new work. Counted by the leader."
        );
        shards.Counter(
            "raftqueue.failed_jobs.removed",
            "{job}",
            shard => shard.FailedJobsRemoved,
            "Old dead jobs and jobs with unread messages that were removed to make room for new work. Counted by the leader."
        );
    }

    private static void AddReplicationMetrics(ShardInstruments shards)
    {
        shards.Gauge(
            "raftqueue.shard.leader",
            null,
            shard => shard.Role == "leader" ? 1 : 0,
            "1 if this node is the leader of the shard."
        );
        shards.Gauge(
            "raftqueue.shard.commit_index",
            null,
            shard => shard.CommitIndex.Value,
            "Highest log index known to be committed."
        );
        shards.Gauge(
            "raftqueue.shard.applied_index",
            null,
            shard => shard.AppliedIndex.Value,
            "Highest log index applied to the state."
        );
        shards.Gauge(
            "raftqueue.shard.in_doubt",
            null,
            shard => shard.IsStateUnconfirmed ? 1 : 0,
            "1 while this node's state differs from a voter's and no majority is known to agree on one state. "
                + "No requests are served."
        );
    }

    private static void AddQuorumMetrics(ShardInstruments shards)
    {
        shards.Gauge(
            "raftqueue.shard.has_leader",
            null,
            shard => shard.Leader.IsNone ? 0 : 1,
            "1 if this node knows a leader of the shard."
        );
        shards.Counter(
            "raftqueue.shard.leader_changes",
            "{change}",
            shard => shard.LeaderChanges,
            "Leader changes that this node has seen."
        );
        shards.Gauge(
            "raftqueue.shard.voters",
            "{node}",
            shard => shard.Members.Count(member => member.IsVoter),
            "Number of voters in the shard's membership."
        );
        shards.Gauge(
            "raftqueue.shard.voters_reachable",
            "{node}",
            shard => shard.Members.Count(member => member.IsVoter && IsResponding(shard, member)),
            "Healthy voters that this node is connected to, including itself. The leader omits those that do not respond."
        );
    }

    /// <summary>
    /// An open connection does not prove that a member adds redundancy. It may have a problem or, as only the leader knows, have
    /// stopped answering heartbeats or acknowledged nothing in the leader's term.
    /// </summary>
    private static bool IsResponding(ShardStatus shard, MemberStatus member) =>
        member.Reachable
        && member.Problem == NodeProblem.None
        && (shard.Role != "leader" || (member.LagMs <= MaxSilenceMs && member.MatchIndex.Value > 0));

    private static void AddTimerMetrics(ShardInstruments shards)
    {
        shards.Gauge(
            "raftqueue.timer.overdue",
            "s",
            shard => shard.TimerOverdueMs / 1000.0,
            "Time for which the earliest timer has been due without firing."
        );
        shards.Gauge(
            "raftqueue.schedule.overdue",
            "s",
            shard => shard.ScheduleOverdueMs / 1000.0,
            "Longest time for which a schedule that is not paused has failed to create a job that was due."
        );
    }

    private static void AddRepairAndTransferMetrics(ShardInstruments shards)
    {
        shards.Gauge(
            "raftqueue.corrupt_pages",
            "{page}",
            shard => shard.Repair is { } repair ? repair.PagesNeeded - repair.PagesDone : 0,
            "Corrupt pages in this node's state that are not yet repaired."
        );
        shards.Counter(
            "raftqueue.repaired_pages",
            "{page}",
            shard => shard.Checkpoint.RepairedPages,
            "Corrupt pages repaired with copies from other nodes."
        );
        shards.Gauge(
            "raftqueue.transfer.pages_needed",
            "{page}",
            shard => shard.Transfer?.PagesNeeded ?? 0,
            "State pages that the current transfer must fetch from other nodes; 0 if no transfer is in progress."
        );
        shards.Gauge(
            "raftqueue.transfer.pages_done",
            "{page}",
            shard => shard.Transfer?.PagesDone ?? 0,
            "State pages that the current transfer has fetched so far."
        );
        shards.Counter(
            "raftqueue.transfer.received",
            "By",
            shard => shard.Checkpoint.FetchedBytes,
            "Bytes fetched from other nodes by completed transfers."
        );
    }

    private static void AddStorageMetrics(ShardInstruments shards)
    {
        shards.Gauge(
            "raftqueue.pages.allocated",
            "{page}",
            shard => shard.Pages.AllocatedPages,
            "Number of 4 KiB pages allocated for the state."
        );
        shards.Gauge(
            "raftqueue.pages.resident",
            "{page}",
            shard => shard.Pages.ResidentPages,
            "Number of state pages held in memory."
        );
        shards.Counter(
            "raftqueue.pages.read",
            "{page}",
            shard => shard.Pages.ColdReads,
            "Pages read from disk because they were not in memory."
        );
        shards.Gauge(
            "raftqueue.idempotency_keys",
            "{key}",
            shard => shard.IdempotencyKeys.Count,
            "Number of stored idempotency keys."
        );
        shards.Gauge(
            "raftqueue.idempotency_keys_max",
            "{key}",
            shard => shard.IdempotencyKeys.Max,
            "Maximum number of stored idempotency keys. Beyond it, the oldest keys are evicted."
        );
        shards.Gauge(
            "raftqueue.checkpoint.index",
            null,
            shard => shard.Checkpoint.Index.Value,
            "Log index of the latest checkpoint that this node has written since it started."
        );
        shards.Gauge(
            "raftqueue.checkpoint.duration",
            "s",
            shard => shard.Checkpoint.Microseconds / 1e6,
            "Time taken to write the latest checkpoint."
        );
        shards.Gauge(
            "raftqueue.checkpoint.written",
            "By",
            shard => shard.Checkpoint.Bytes,
            "Bytes written for the latest checkpoint."
        );
        shards.Gauge(
            "raftqueue.checkpoint.file",
            "By",
            shard => shard.Checkpoint.FileBytes,
            "Size of the shard's checkpoint file on disk."
        );
    }

    private static Measurement<double> Of(string label, object labelValue, double value) =>
        new(value, new KeyValuePair<string, object?>(label, labelValue));

    /// <summary>Creates instruments that report one measurement per shard.</summary>
    private sealed class ShardInstruments(Meter meter, Func<NodeStatus> status)
    {
        public void Gauge(string name, string? unit, Func<ShardStatus, double> value, string help) =>
            meter.CreateObservableGauge(name, () => Each(value), unit, help);

        public void Counter(string name, string unit, Func<ShardStatus, double> value, string help) =>
            meter.CreateObservableCounter(name, () => Each(value), unit, help);

        private IEnumerable<Measurement<double>> Each(Func<ShardStatus, double> value) =>
            status().Shards.Select(shard => Of("shard", (int)shard.Id.Value, value(shard)));
    }
}
