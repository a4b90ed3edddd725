using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Commands;
using RaftQueue.Jobs.Tests.Bulk;
using RaftQueue.Jobs.Tests.Support;

namespace RaftQueue.Jobs.Tests.Paths;

/// <summary>
/// Checks every cell of the table "Quotas on each path" in docs/guides/quotas.md, which is read from that file.
/// </summary>
public sealed class QuotaPathTests
{
    private const string Team = "team*";

    private static readonly string Large = new('1', 10_000);

    public static TheoryData<string, string, string> Cells() => PathTableTests.CellsOf("quotas.md", "| work |");

    [Theory]
    [MemberData(nameof(Cells))]
    public void EachPathTreatsAFullQuotaAsDocumented(string path, string bound, string documented)
    {
        foreach (int sourceShard in new[] { 0, 1 })
        {
            using var scenario = new Scenario(sourceShard);
            Func<bool> tryWork = scenario.Prepare(path);
            TwoShards cluster = scenario.Cluster;
            cluster.PutQuota(Team, bound == "`maxQueues` is reached" ? 0 : null, bound == "`maxBytes` is reached" ? 0 : null);
            QuotaUsage before = cluster.UsageOf(Team);
            Assert.Equal((sourceShard, documented), (sourceShard, tryWork() ? "accepted" : "refused"));
            cluster.PutQuota(Team, maxQueues: 100);
            if (documented == "refused")
            {
                Assert.Equal(before, cluster.UsageOf(Team));
                Assert.True(tryWork(), "the work is accepted once the quota has room");
            }

            Assert.InRange(cluster.UsageOf(Team).Bytes, Large.Length, 3 * Large.Length);
            cluster.Restore();
            scenario.DeleteEverything();
            Assert.Equal(default, cluster.UsageOf(Team));
        }
    }

    /// <summary>Adds a large job to a queue of the team, from a queue outside the team if the path needs one.</summary>
    private sealed class Scenario(int sourceShard) : IDisposable
    {
        private readonly string _queue = BulkShard.QueueOf(0, "team");
        private readonly string _source = BulkShard.QueueOf(sourceShard, "source");
        private readonly PlainJob _job = new() { Payload = Large };

        public TwoShards Cluster { get; } = new();

        /// <summary>Prepares a path while no quota applies. The returned function tries it, and reports success.</summary>
        public Func<bool> Prepare(string path) =>
            path switch
            {
                "enqueue, outbox, import" => () => IsOk(CommandType.Enqueue, Bodies.Enqueue(_queue, false, [_job])),
                "duplicate of a unique key" => Again(_job with { Key = "k" }, _job with { Key = "k" }),
                "`replace` with a larger job" => Again(
                    new() { Key = "k" },
                    _job with
                    {
                        Key = "k",
                        OnConflict = ConflictChoice.Replace,
                    }
                ),
                "`replace` with a smaller job" => Again(
                    _job with
                    {
                        Key = "k",
                        Payload = Large + "1",
                    },
                    _job with
                    {
                        Key = "k",
                        OnConflict = ConflictChoice.Replace,
                    }
                ),
                "repeat of an idempotency key" => Repeat(),
                "PATCH with a larger payload" => On(Cluster.Enqueue(_queue, new()), CommandType.Change, id =>
                    Bodies.Change(id, ChangedFields.Payload, _job)
                ),
                "`then`" => FollowUp(),
                "new schedule" => () => IsOk(CommandType.PutSchedule, Schedule(_job)),
                "schedule run" => Run(),
                "move" => Move(),
                "dead-lettering" => DeadLetter(),
                "retry" => On(Dead(), CommandType.Retry, id => Bodies.CancelOrRetry(id)),
                "retry with a larger `resumeState`" => On(Dead(), CommandType.Retry, id => Bodies.RetryWithState(id, Large)),
                "redrive" => On(Dead(), CommandType.Redrive, _ => Bodies.Operation(_queue)),
                "ack with a result" => Finish(CommandType.Ack, tokens => Bodies.Ack(tokens, Large)),
                "reschedule with a payload" => Finish(CommandType.Reschedule, tokens =>
                    Bodies.Reschedule(tokens, 9, payload: Large)
                ),
                "result of a dependency" => Dependency(),
                _ => throw new ArgumentException($"The table has an unknown row: {path}"),
            };

        public void DeleteEverything()
        {
            Cluster.Run(_queue, CommandType.DeleteSchedule, Bodies.Schedule("s"));
            foreach (string queue in new[] { _source, _queue })
                Cluster.Run(queue, CommandType.DeleteQueue, Bodies.DeleteQueue(queue, force: true));
        }

        public void Dispose() => Cluster.Dispose();

        private bool IsOk(CommandType type, byte[] body, string? queue = null)
        {
            // Like a node, report that the team's queue would be created in another shard.
            if (queue is not null && !Cluster.Exists(_queue))
                body = QuotaBodies.WithUsage(body, new RemoteUsage { MissingQueues = { _queue } });
            string result = Cluster.Run(queue ?? _queue, type, body);
            Assert.Matches("^(Ok|QueueQuotaExceeded|ByteQuotaExceeded) ", result);
            return !result.Contains("QuotaExceeded", StringComparison.Ordinal);
        }

        private Func<bool> On(JobId job, CommandType type, Func<JobId, byte[]> body) => () => IsOk(type, body(job));

        private Func<bool> Again(PlainJob first, PlainJob second) =>
            On(Cluster.Enqueue(_queue, first), CommandType.Enqueue, _ => Bodies.Enqueue(_queue, false, [second]));

        private Func<bool> Repeat()
        {
            byte[] body = Bodies.Enqueue(_queue, false, [_job], (1, 1));
            Assert.True(IsOk(CommandType.Enqueue, body));
            return () => IsOk(CommandType.Enqueue, body);
        }

        /// <summary>The worker repeats its call with the same idempotency key.</summary>
        private Func<bool> FollowUp()
        {
            JobId parent = Cluster.Enqueue(_source, new());
            byte[] ack = Bodies.Ack(Cluster.Lease(_source), null, (1, 1), [new ModelFollowUp(_queue, _job)]);
            return () =>
            {
                bool isOk = IsOk(CommandType.Ack, ack, _source);
                Assert.Equal(isOk ? JobState.Succeeded : JobState.Leased, Cluster.Read(parent).State);
                return isOk;
            };
        }

        private byte[] Schedule(PlainJob job) =>
            Bodies.PutSchedule(
                "s",
                new()
                {
                    EveryMs = 1_000_000,
                    Queue = _queue,
                    Job = job,
                }
            );

        private Func<bool> Run()
        {
            Assert.True(IsOk(CommandType.PutSchedule, Schedule(_job)));
            Cluster.Run(_queue, CommandType.DeleteQueue, Bodies.DeleteQueue(_queue, force: true));
            return () => IsOk(CommandType.RunSchedule, Bodies.Schedule("s"));
        }

        private Func<bool> Move()
        {
            JobId job = Cluster.Enqueue(_source, _job);
            byte[] move = Bodies.Bulk(BulkAction.Move, new ModelFilter { Queue = _source }, to: _queue);
            return () => IsOk(CommandType.Bulk, move, _source) && Cluster.Read(job).State == JobState.Cancelled;
        }

        private Func<bool> DeadLetter()
        {
            var settings = new SettingsPatch { Limits = [("deadLetterQueue", _queue)] };
            Cluster.Run(_source, CommandType.PutQueue, Bodies.PutQueue(_source, replaceAll: false, settings.Write));
            Cluster.Run(_queue, CommandType.DeleteQueue, Bodies.DeleteQueue(_queue, force: true));
            return () =>
            {
                JobId job = Cluster.Enqueue(_source, _job);
                Cluster.Run(_source, CommandType.Nack, Bodies.Nack(Cluster.Lease(_source), dead: true));
                return Cluster.Read(job).State != JobState.Dead;
            };
        }

        private JobId Dead() => Cluster.Enqueue(_queue, _job with { IsDead = true });

        private Func<bool> Finish(CommandType type, Func<List<LeaseToken>, byte[]> body) =>
            On(Cluster.Enqueue(_queue, new()), type, _ => body(Cluster.Lease(_queue)));

        /// <summary>Five dependents, enqueued separately, keep one copy of the result after the dependency is gone.</summary>
        private Func<bool> Dependency()
        {
            JobId id = Cluster.Enqueue(_source, new() { KeepMs = 0 });
            var dependency = new Dependency
            {
                Sequence = id.Sequence,
                Slot = id.Slot,
                Shard = id.Shard.Value,
            };
            for (int i = 0; i < 5; i++)
                Cluster.Enqueue(_queue, new() { DependsOn = [dependency] });
            return () => IsOk(CommandType.Ack, Bodies.Ack(Cluster.Lease(_source), Large), _source);
        }
    }
}
