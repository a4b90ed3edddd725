using RaftQueue.Jobs;
using RaftQueue.MessagePack;
using RaftQueue.Pages;
using RaftQueue.Simulation;
using RaftQueue.TestKit;
using static RaftQueue.Runtime.Tests.Subscription;

namespace RaftQueue.Runtime.Tests;

/// <summary>Changes the zone of a store's monthly schedule at random moments, under a leader that is sometimes absent.</summary>
public sealed class ZoneChangeTests
{
    private const int Periods = 24;

    /// <summary>From UTC-12 to UTC+14.</summary>
    private static readonly TimeZoneInfo[] s_zones = Array.ConvertAll(
        [
            "Etc/GMT+12",
            "Pacific/Pago_Pago",
            "America/Los_Angeles",
            "America/St_Johns",
            "Etc/UTC",
            "Europe/Berlin",
            "Asia/Kathmandu",
            "Australia/Adelaide",
            "Pacific/Auckland",
            "Pacific/Kiritimati",
        ],
        TimeZoneInfo.FindSystemTimeZoneById
    );

    [Fact]
    public void NoChangeOfZoneRepeatsOrOmitsAMonth() => Replay.WithSeeds(TestRuns.Times(1_000), nameof(ZoneChangeTests), Run);

    private static void Run(int seed)
    {
        var random = new Choices(seed);
        // The start is within three days of a month's end. February's end moves an occurrence farthest.
        var month = new DateTime(random.Of(2027, 2028), random.OneIn(3) ? 3 : 1 + random.Below(12), 1);
        long startMs = InstantOf(month.AddMinutes(30 * (random.Below(5 * 48) - (3 * 48))), TimeZoneInfo.Utc);
        var subscription = new Subscription("s", random.Of(s_zones), startMs, random.Of(1, 1, 1, 2, 12));
        subscription = subscription with { EndMs = subscription.TimeOf(Periods - 1) + (14 * DayMs) };
        using var shard = new Shard(startMs - (random.Of(0, 1, 40) * DayMs));
        shard.Apply(CommandType.PutSchedule, subscription.ToPutCommand());
        List<(long FromMs, Subscription Definition)> history = [(0, subscription)];

        for (int period = 0; period <= Periods; period += random.OneIn(40) ? 18 : random.Below(3))
        {
            long distanceMs = random.Of(
                0,
                1,
                -1,
                random.Below(4 * (int)DayMs) - (2 * DayMs),
                random.Below(20 * (int)DayMs) - (10 * DayMs)
            );
            shard.AdvanceTo(subscription.TimeOf(period) + distanceMs);
            do
            {
                if (!random.OneIn(3))
                    shard.Lead();
                subscription = subscription with { Zone = random.Of(s_zones) };
                shard.Apply(CommandType.PutSchedule, subscription.ToPutCommand());
                history.Add((shard.NowMs, subscription));
            } while (random.OneIn(2));
            if (!random.OneIn(3))
                shard.Lead();
        }

        shard.AdvanceTo(subscription.TimeOf(Periods + 2));
        shard.Lead();
        List<Bill> bills = shard.Lease(subscription.Queue);
        foreach ((int period, Bill bill) in bills.Index())
        {
            // An occurrence may keep the time of an earlier zone if it is near a change.
            int first = history.FindLastIndex(change => change.FromMs < bill.ScheduledForMs - (10 * DayMs));
            Assert.Contains(bill.ScheduledForMs, history.Skip(first).Select(change => change.Definition.TimeOf(period)));
            Assert.True(bill.CreatedAtMs >= bill.ScheduledForMs, $"{bill} is early");
        }

        Assert.Equal(Periods, bills.Count);
    }

    private sealed class Shard : IDisposable
    {
        private readonly PageStore _pages = PageStore.Create(new PageStoreOptions());
        private readonly JobWorkload _log = new();
        private readonly JobStore _store;

        public Shard(long nowMs)
        {
            _store = JobStore.Create(_pages, default);
            _log.NowMs = nowMs;
            _log.Apply(_store, _log.StartCluster());
        }

        public long NowMs => _log.NowMs;

        public void AdvanceTo(long timeMs) => _log.NowMs = Math.Max(NowMs, timeMs);

        public void Apply(CommandType type, ReadOnlySpan<byte> body) => _log.Apply(_store, _log.Command(type, body));

        /// <summary>Does a leader's work: supplies times, and fires those that are due.</summary>
        public void Lead()
        {
            while (_store.AwaitsScheduleTimes || _store.NextTimerMs <= NowMs)
            {
                if (_store.AwaitingTimes().SingleOrDefault() is { } timing)
                    SupplyTimes(timing);
                _log.Apply(_store, _log.Tick());
            }
        }

        public List<Bill> Lease(string queue)
        {
            Apply(CommandType.Lease, TestCommands.Lease(System.Text.Encoding.UTF8.GetBytes(queue), 1_000, leaseMs: 60_000));
            return Bill.ReadAll(_log.LastResult());
        }

        public void Dispose()
        {
            _log.Dispose();
            _store.Dispose();
            _pages.Dispose();
        }

        private void SupplyTimes(ScheduleTiming timing)
        {
            Assert.True(Recurrence.TryContinue(timing, missedUntilMs: 0, out List<long> times, out string error), error);
            using var body = new PooledBuffer();
            ScheduleTimesCommand.WriteStart(new MessagePackWriter(body), 1);
            ScheduleTimesItem.Write(new MessagePackWriter(body), timing.Name, timing.Number, timing.AfterMs, [.. times]);
            Apply(CommandType.ScheduleTimes, body.WrittenSpan);
        }
    }
}
