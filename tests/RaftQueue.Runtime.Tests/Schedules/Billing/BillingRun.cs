using RaftQueue.Simulation;
using RaftQueue.TestKit;
using static RaftQueue.Runtime.Tests.BillingCluster;
using static RaftQueue.Runtime.Tests.Subscription;

namespace RaftQueue.Runtime.Tests;

/// <summary>
/// Bills subscriptions until all have ended, in rounds of a few days with random faults. Each bill must be one that is expected,
/// due and not yet seen. Unless a queue is paused or full, a round ends only when every due period is billed.
/// </summary>
internal sealed class BillingRun(BillingCluster cluster, Subscription[] subscriptions, Choices random)
{
    private readonly SimulatedCluster _simulation = cluster.Simulation;
    private readonly SortedSet<(long TimeMs, string Name)> _unbilled =
    [
        .. subscriptions.SelectMany(each => each.Times().Select(time => (time, each.Name))),
    ];

    private readonly Dictionary<Evidence, int> _evidence = [];
    private (int Shard, long UntilMs)? _pause;
    private (int Shard, long UntilMs)? _quota;

    /// <summary>The situations that show that a fault has affected billing.</summary>
    public enum Evidence
    {
        BilledOnTime,
        LeaderCrashedWithDueRun,
        LeaderCrashedDuringMove,
        HeldByPause,
        PostponedByQuota,
        PostponedBeyondNextPeriod,
        MovedWithDueRun,
        PutWithDueRun,
        PutAfterEnd,
        OutageOnBothSidesOfEnd,
    }

    public IReadOnlyDictionary<Evidence, int> Seen => _evidence;

    /// <param name="outageMs">When all nodes go down for two months.</param>
    public void Run(long outageMs)
    {
        foreach (int shard in Shards)
            cluster.Put(shard, [.. subscriptions.Where(each => ShardOf(each) == shard)]);
        while (cluster.NowMs < outageMs)
            RunRound();
        StopAllNodes(62 * DayMs);
        while (_unbilled.Count > 0)
            RunRound();
    }

    private void RunRound()
    {
        ChangePause();
        ChangeQuota();
        // The machines wake just before an occurrence, so that an early job would be noticed.
        long afterMs = cluster.NowMs + (2 * Jobs.JobLimits.MissedScheduleMs) + random.Below(10 * (int)DayMs);
        long nextMs = Math.Max(afterMs, _unbilled.GetViewBetween((afterMs, ""), (long.MaxValue, "")).Min.TimeMs);
        cluster.SleepUntil(nextMs - 300);
        if (random.OneIn(8))
            CrashLeaderWhileItFires(random.Of(Shards));
        if (random.OneIn(3))
            Move(_quota?.Shard ?? random.Of(Shards));
        if (random.OneIn(3))
            RepeatPuts(random.Of(Shards));
        _simulation.RunFor(Math.Max(0, nextMs + 50 - cluster.NowMs));
        long dueMs = cluster.NowMs;
        Collect();
        while ((_pause, _quota) is (null, null) && _unbilled.Count > 0 && _unbilled.Min.TimeMs <= dueMs)
        {
            Assert.True(
                cluster.NowMs < dueMs + 30_000,
                $"{new Bill(_unbilled.Min.Name, _unbilled.Min.TimeMs, 0, default)} is missing"
            );
            _simulation.RunFor(100);
            Collect();
        }
    }

    private void Collect()
    {
        foreach (int shard in Shards)
        {
            foreach (Bill bill in cluster.Collect(shard))
            {
                if (!_unbilled.Remove((bill.ScheduledForMs, bill.Name)))
                    Assert.Fail($"{bill} is a repetition, or has an unexpected time");
                if (Math.Min(bill.CreatedAtMs, cluster.NowMs) < bill.ScheduledForMs)
                    Assert.Fail($"{bill} is early");
                if (shard == _pause?.Shard)
                    Assert.Fail($"{bill} was leased from a paused queue");
                Count(Evidence.BilledOnTime, bill.CreatedAtMs - bill.ScheduledForMs < 50 ? 1 : 0);
            }
        }
    }

    private void ChangePause()
    {
        if (_pause is var (shard, untilMs) && untilMs <= cluster.NowMs)
        {
            Count(Evidence.HeldByPause, (int)cluster.StoreOf(shard).BacklogOf(System.Text.Encoding.UTF8.GetBytes(Queues[shard])));
            cluster.SetPaused(shard, false);
            _pause = null;
        }
        else if (_pause is null && random.OneIn(15))
        {
            _pause = (random.Of(Shards), cluster.NowMs + (random.Below(40) * DayMs));
            cluster.SetPaused(_pause.Value.Shard, true);
        }
    }

    private void ChangeQuota()
    {
        if (_quota is var (shard, untilMs) && untilMs <= cluster.NowMs)
        {
            StoredSchedule[] postponed = Array.FindAll(cluster.SchedulesOf(shard), each => each.IsPostponed);
            Count(Evidence.PostponedByQuota, postponed.Length);
            Count(Evidence.PostponedBeyondNextPeriod, postponed.Count(each => each.NextMs < cluster.NowMs - (32 * DayMs)));
            cluster.SetFull(shard, false);
            _quota = null;
        }
        else if (_quota is null && random.OneIn(20))
        {
            _quota = (random.Of(Shards), cluster.NowMs + ((35 + random.Below(20)) * DayMs));
            cluster.SetFull(_quota.Value.Shard, true);
        }
    }

    /// <summary>The entry that fires the due runs may be lost, or be committed by the next leader.</summary>
    private void CrashLeaderWhileItFires(int shard)
    {
        ShardReplica leader = _simulation.AwaitLeader(shard).Node!.Parts.Replica.Shards[shard];
        long untilMs = cluster.NowMs + 200;
        _simulation.RunUntil(() => IsCommitting() || cluster.NowMs > untilMs, "the leader proposes an entry");
        _simulation.RunFor(random.Below(2));
        if (IsCommitting() && shard != _quota?.Shard && Array.Exists(cluster.SchedulesOf(shard), IsDue))
            Count(Evidence.LeaderCrashedWithDueRun, 1);
        cluster.ReplaceLeader(shard, random.Of(CrashMode.ProcessDeath, CrashMode.PowerLoss));

        bool IsCommitting() => leader.Raft.LastIndex > leader.Link.AppliedIndex;
    }

    /// <summary>Schedules leave a full queue with their postponed runs. None enters it, which the service would refuse.</summary>
    private void Move(int from)
    {
        StoredSchedule[] moved = Change(from, oneIn: 25, each => each with { Queue = Queues[1 - from] });
        Count(Evidence.MovedWithDueRun, moved.Count(IsDue));
        if (random.OneIn(5) && cluster.StoreOf(from).HasMessages)
        {
            Count(Evidence.LeaderCrashedDuringMove, 1);
            cluster.ReplaceLeader(random.Of(Shards), CrashMode.PowerLoss);
        }

        cluster.AwaitMoves();
    }

    /// <summary>Most puts are identical. The others change the job but not its size, so they fit a full quota.</summary>
    private void RepeatPuts(int shard)
    {
        StoredSchedule[] stored = Change(shard, oneIn: 10, each =>
            random.OneIn(4) ? each with { Price = 10 + random.Below(90) } : each
        );
        Count(Evidence.PutWithDueRun, stored.Count(IsDue));
        Count(Evidence.PutAfterEnd, stored.Count(each => each.HasEnded));
    }

    private StoredSchedule[] Change(int shard, int oneIn, Func<Subscription, Subscription> change)
    {
        List<Subscription> changed = [];
        foreach (ref Subscription each in subscriptions.AsSpan())
        {
            if (ShardOf(each) == shard && random.OneIn(oneIn))
                changed.Add(each = change(each));
        }

        return cluster.Put(shard, [.. changed]);
    }

    private void StopAllNodes(long durationMs)
    {
        long fromMs = cluster.NowMs;
        _simulation.Nodes.ForEach(node => _simulation.Crash(node, CrashMode.PowerLoss));
        _simulation.RunFor(durationMs);
        Count(
            Evidence.OutageOnBothSidesOfEnd,
            subscriptions.Count(each =>
                each.Times().ToArray() is var times && times[^1] > fromMs && each.TimeOf(times.Length) < cluster.NowMs
            )
        );
        _simulation.StartAll();
    }

    private bool IsDue(StoredSchedule schedule) => schedule.NextMs <= cluster.NowMs;

    private void Count(Evidence evidence, int count) => _evidence[evidence] = _evidence.GetValueOrDefault(evidence) + count;
}
