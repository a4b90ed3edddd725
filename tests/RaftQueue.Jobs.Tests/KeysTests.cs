using System.Text;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.State;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.Tests;

/// <summary>
/// Tests the three kinds of deduplication: unique keys, idempotency keys, and the request numbers that identify a command that a
/// node resends.
/// </summary>
public sealed class KeysTests
{
    [Fact]
    public void AnUntilLeasedKeyIsFreedByTheFirstLeaseAndStaysFreeOnRetry()
    {
        using var shard = new Shard();
        var job = new PlainJob { Key = "k", Until = UniqueUntil.Leased };
        shard.Enqueue("q", job);
        shard.Run(CommandType.Nack, Bodies.Nack(shard.Lease("q"), delayMs: 0));
        Assert.Contains(
            "2 Ready created",
            shard.Run(CommandType.Enqueue, Bodies.Enqueue("q", false, [job])),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void AWindowHoldsTheKeyAfterTheHolderIsRemoved()
    {
        using var shard = new Shard();
        var job = new PlainJob
        {
            Key = "k",
            Until = UniqueUntil.Window,
            WindowMs = 1000,
            KeepMs = 10,
        };
        JobId id = shard.Enqueue("q", job)[0];
        shard.Run(CommandType.Ack, Bodies.Ack(shard.Lease("q")));
        shard.Advance(500);
        Assert.Equal("none", shard.Text(id));
        string again = shard.Run(
            CommandType.Enqueue,
            Bodies.Enqueue("q", true, [job with { OnConflict = ConflictChoice.Replace }]),
            single: true
        );
        Assert.Contains("1 Succeeded duplicate replaced:False", again, StringComparison.Ordinal);
        shard.Advance(500);
        Assert.Contains(
            "2 Ready created",
            shard.Run(CommandType.Enqueue, Bodies.Enqueue("q", false, [job])),
            StringComparison.Ordinal
        );
        Assert.Equal(1, shard.Store.JobCount);
    }

    [Fact]
    public void AUniqueConflictRejectsTheWholeBatchAndNamesTheHolder()
    {
        using var shard = new Shard();
        shard.Enqueue("q", new PlainJob { Key = "k" });
        PlainJob[] batch =
        [
            new(),
            new() { Key = "k", OnConflict = ConflictChoice.Reject },
            new() { Key = "n" },
            new() { Key = "n", OnConflict = ConflictChoice.Reject },
        ];
        Assert.Equal(
            "UniqueConflict at 2\n  1 UniqueConflict 1\n  3 UniqueConflict ",
            shard.Run(CommandType.Enqueue, Bodies.Enqueue("q", false, batch))
        );
        Assert.Equal("q [0,1,0,0,0,0,0] oldest 1000000 totals 1/0/0", shard.Replica.Queue("q"));
    }

    [Fact]
    public void AReplayedLeaseRequestReturnsTheLeasesThatAreStillActive()
    {
        using var shard = new Shard();
        shard.Enqueue("q", new PlainJob(), new PlainJob(), new PlainJob());
        byte[] lease = Bodies.Lease(["q"], 2, 1000, idempotency: (1, 1));
        shard.Run(CommandType.Lease, lease);
        List<LeaseToken> first = [.. shard.Tokens];
        Assert.StartsWith("Ok replayed at 2", shard.Run(CommandType.Lease, lease), StringComparison.Ordinal);
        Assert.Equal(first, shard.Tokens);
        shard.Run(CommandType.Ack, Bodies.Ack([first[0]]));
        Assert.StartsWith("Ok replayed at 2", shard.Run(CommandType.Lease, lease), StringComparison.Ordinal);
        Assert.Equal([first[1]], shard.Tokens);
        Assert.Equal("IdempotencyConflict at 6", shard.Run(CommandType.Lease, Bodies.Lease(["q"], 3, 1000, idempotency: (1, 2))));
    }

    [Fact]
    public void TheKeyOfALeaseRequestIsRemovedWithItsDeletedQueue()
    {
        using var shard = new Shard();
        shard.Enqueue("q", new PlainJob());
        byte[] lease = Bodies.Lease(["q"], 1, 1000, idempotency: (1, 1));
        shard.Run(CommandType.Lease, lease);
        Assert.Equal(1, shard.Store.IdempotencyKeyCount);
        shard.Run(CommandType.DeleteQueue, Bodies.DeleteQueue("q", force: true));
        shard.Advance(1000);
        Assert.Equal(0, shard.Store.IdempotencyKeyCount);
    }

    /// <summary>
    /// A lease request that repeats an idempotency key gets the original response again. One log entry can contain thousands of
    /// such repeats, each returning megabytes, so only a limited number per entry get that response.
    /// </summary>
    [Fact]
    public void OnlySomeRepeatsOfALargeLeaseAreReplayedInOneEntry()
    {
        using var replica = new Replica(checkReads: false);
        using var other = new Replica(checkReads: false);
        other.Output.Local = default;
        ulong number = 0;
        long index = 0;
        void Apply(CommandType type, byte[] body, int times = 1)
        {
            Command[] commands = [.. Enumerable.Range(0, times).Select(_ => new Command(type, Replica.Local, ++number, body))];
            byte[] entry = Entries.Build(++index, 1_000_000, commands);
            replica.Apply(entry);
            other.Apply(entry);
        }

        byte[] lease = Bodies.Lease(["q"], 4, 60_000, idempotency: (1, 1));
        Apply(
            CommandType.Enqueue,
            Bodies.Enqueue(
                "q",
                single: false,
                [.. Enumerable.Range(0, 4).Select(_ => new PlainJob { Payload = new string('x', 1_000_000) })]
            )
        );
        Apply(CommandType.Lease, lease);
        Apply(CommandType.Lease, lease, times: 400);
        int replayed = replica.Output.Results.Count(result => result.Code == ResultCode.Ok);
        Assert.InRange(replayed, 2, 10);
        Assert.Equal(
            400 - replayed,
            replica.Output.Results.Count(result => result is { Code: ResultCode.DuplicateRequest, Keyed: true })
        );
        Assert.InRange(replica.Output.Results.Sum(result => result.Length), 4_000_000 * replayed, 40_000_000);
        Assert.All(replica.Output.Codes, code => Assert.Equal(ResultCode.Ok, code));
        Apply(CommandType.Lease, lease);
        Assert.Equal(ResultCode.Ok, Assert.Single(replica.Output.Results).Code);
        Assert.Equal(other.Store.StateHash, replica.Store.StateHash);
    }

    /// <summary>
    /// The response must stay small, because it is stored until its idempotency key expires, and any number of commands can refer
    /// to the same job.
    /// </summary>
    [Theory]
    [InlineData(4096, true)]
    [InlineData(4097, false)]
    public void TheCancelResponseOmitsALongPayload(int bytes, bool isShown)
    {
        using var shard = new Shard();
        JobId job = Assert.Single(shard.Enqueue("q", new PlainJob { Payload = new string('1', bytes) }));
        string response = shard.Run(CommandType.Cancel, Bodies.CancelOrRetry(job, idempotency: (1, 1)));
        Assert.Equal(isShown, response.Contains("111", StringComparison.Ordinal));
    }

    [Fact]
    public void TheKeyOfALeaseRequestIsRemovedWithItsLeases()
    {
        using var shard = new Shard();
        shard.Enqueue(
            "q",
            [.. Enumerable.Range(0, 3).Select(_ => new PlainJob { Retry = new RetryPolicy(BackoffKind.Fixed, 0, 0, 0) })]
        );
        byte[] lease = Bodies.Lease(["q"], 2, 1000, idempotency: (1, 1));
        shard.Run(CommandType.Lease, lease);
        List<LeaseToken> first = [.. shard.Tokens];
        shard.Run(CommandType.Ack, Bodies.Ack([first[0]]));
        Assert.StartsWith("Ok replayed at 2", shard.Run(CommandType.Lease, lease), StringComparison.Ordinal);
        Assert.Equal([first[1]], shard.Tokens);
        shard.Advance(1000); // The other lease expires.
        Assert.Equal(0, shard.Store.IdempotencyKeyCount);
        Assert.DoesNotContain("replayed", shard.Run(CommandType.Lease, lease), StringComparison.Ordinal);
        Assert.Equal(2, shard.Tokens.Count);
    }

    /// <summary>
    /// A long-running worker leases one job at a time, with a new idempotency key for each request. Its requests must keep
    /// succeeding although it uses far more keys than the table can hold.
    /// </summary>
    [Fact]
    [Trait("Category", "Long")]
    public void ABusyWorkerNeverExhaustsTheKeyTable()
    {
        const int MaxKeys = 100;
        using var shard = new Shard();
        shard.Run(CommandType.Settings, Bodies.Settings(new ReplicatedSettings { MaxIdempotencyKeys = MaxKeys }));
        for (int round = 1; round <= 100 * MaxKeys; round++)
        {
            if (round % 500 == 1)
                shard.Enqueue("q", [.. Enumerable.Range(0, 500).Select(_ => new PlainJob())]);
            Assert.StartsWith(
                "Ok",
                shard.Run(CommandType.Lease, Bodies.Lease(["q"], idempotency: (round, 1))),
                StringComparison.Ordinal
            );
            Assert.StartsWith(
                "Ok",
                shard.Run(CommandType.Ack, Bodies.Ack([shard.Tokens[0]], idempotency: (-round, 1))),
                StringComparison.Ordinal
            );
            Assert.InRange(shard.Store.IdempotencyKeyCount, 0, MaxKeys);
        }
    }

    [Fact]
    public void AFullTableEvictsItsOldestKeyOnceItIsOldEnough()
    {
        using var shard = new Shard();
        shard.Run(CommandType.Settings, Bodies.Settings(new ReplicatedSettings { MaxIdempotencyKeys = 2 }));
        string Enqueue(int key) =>
            shard.Run(CommandType.Enqueue, Bodies.Enqueue("q", false, [new PlainJob()], idempotency: (key, 1)));
        Enqueue(1);
        shard.Advance(1000);
        Enqueue(2);
        shard.Advance(298_000);
        Assert.StartsWith("IdempotencyFull", Enqueue(3), StringComparison.Ordinal);
        shard.Advance(1000);
        Assert.StartsWith("Ok", Enqueue(3), StringComparison.Ordinal);
        Assert.StartsWith("Ok replayed", Enqueue(2), StringComparison.Ordinal);
        // Key 1 was evicted, and the others are too recent to evict.
        Assert.StartsWith("IdempotencyFull", Enqueue(1), StringComparison.Ordinal);
        Assert.StartsWith(
            "Ok",
            shard.Run(CommandType.Purge, Bodies.Operation("q", idempotency: (4, 1))),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void ExpiredKeysAreFreeEvenIfTheirTimersAreLate()
    {
        using var shard = new Shard();
        shard.Run(CommandType.Settings, Bodies.Settings(new ReplicatedSettings { IdempotencyWindowMs = 100 }));
        var job = new PlainJob { Key = "k", MaxAttempts = 1 };
        byte[] enqueue = Bodies.Enqueue("q", false, [job], idempotency: (1, 1));
        shard.Run(CommandType.Enqueue, enqueue);
        Assert.Single(shard.Lease("q", 1, leaseMs: 100));

        // Create more timers than one entry may fire, all due before the lease and the idempotency key expire.
        for (int i = 0; i < 2; i++)
            shard.Enqueue("busy", [.. Enumerable.Range(0, 1000).Select(_ => new PlainJob { DelayMs = 50 })]);
        shard.Now += 100;
        string again = shard.Run(CommandType.Enqueue, enqueue);
        Assert.True(shard.Store.HasDueWork);
        Assert.DoesNotContain("replayed", again, StringComparison.Ordinal);
        Assert.Contains("Ready created", again, StringComparison.Ordinal);
    }

    [Fact]
    public void AJobThatHasStartedDoesNotExpireAfterBeingReplaced()
    {
        using var shard = new Shard();
        var job = new PlainJob
        {
            Key = "k",
            ExpireAfterMs = 100,
            OnConflict = ConflictChoice.Replace,
        };
        JobId id = shard.Enqueue("q", job)[0];
        shard.Run(CommandType.Release, Bodies.Release(shard.Lease("q"), started: true));
        Assert.Contains(
            "replaced:True",
            shard.Run(CommandType.Enqueue, Bodies.Enqueue("q", true, [job]), single: true),
            StringComparison.Ordinal
        );
        shard.Advance(200);
        Assert.Contains("State = Ready", shard.Text(id), StringComparison.Ordinal);
    }

    [Fact]
    public void AnEmptyLeaseConsumesNoKeyAndNoLeaseConsumesItsRequestNumber()
    {
        using var replica = new Replica();
        var lease = new Command(CommandType.Lease, Replica.Local, 7, Bodies.Lease(["q"], idempotency: (1, 1)));
        replica.Apply(Entries.Build(1, 5, [lease]));
        Assert.Equal(new GrantOutcome(Replica.Local, 7, 0, ResultCode.Empty), Assert.Single(replica.Output.Grants));
        replica.Apply(
            Entries.Build(
                2,
                5,
                [new Command(CommandType.Enqueue, Replica.Local, 8, Bodies.Enqueue("q", true, [new PlainJob()])), lease, lease]
            )
        );
        // The third command repeats the idempotency key, so it returns the same lease instead of a new one.
        Assert.Equal([ResultCode.Ok, ResultCode.Ok, ResultCode.Ok], replica.Output.Results.Select(result => result.Code));
        Assert.Equal(
            [(1, ResultCode.Ok), (1, ResultCode.Ok)],
            replica.Output.Grants.Select(grant => (grant.Granted, grant.Code))
        );
    }

    [Fact]
    public void TheRequestWindowSlidesAndThe65thOriginEvictsTheOldest()
    {
        using var replica = new Replica();
        long index = 0;
        ResultCode Apply(ulong origin, ulong number)
        {
            replica.Output.Local = new Incarnation(origin);
            replica.Apply(
                Entries.Build(
                    ++index,
                    5,
                    [
                        new Command(
                            CommandType.PutQueue,
                            new Incarnation(origin),
                            number,
                            Bodies.PutQueue("q", true, new SettingsPatch().Write)
                        ),
                    ]
                )
            );
            return Assert.Single(replica.Output.Results).Code;
        }

        Assert.Equal(ResultCode.Ok, Apply(1, 1UL << 40));
        Assert.Equal(ResultCode.Ok, Apply(1, (1UL << 40) - 1));
        Assert.Equal(ResultCode.DuplicateRequest, Apply(1, 1UL << 40));
        Assert.Equal(ResultCode.Ok, Apply(1, (1UL << 40) + RequestWindows.Window - 1));
        Assert.Equal(ResultCode.DuplicateRequest, Apply(1, 1UL << 40));
        Assert.Equal(ResultCode.DuplicateRequest, Apply(1, (1UL << 40) - 1));
        Assert.Equal(ResultCode.Ok, Apply(1, (1UL << 40) + 1));
        Assert.Equal(ResultCode.Ok, Apply(1, 2UL << 40));
        Assert.Equal(ResultCode.DuplicateRequest, Apply(1, (1UL << 40) + 2));
        Assert.Equal(ResultCode.Ok, Apply(1, (2UL << 40) - 1));
        for (ulong origin = 2; origin <= 65; origin++)
            Assert.Equal(ResultCode.Ok, Apply(origin, 5));
        Assert.Equal(ResultCode.Ok, Apply(1, 2UL << 40));
        Assert.Equal(ResultCode.DuplicateRequest, Apply(65, 5));

        // The store tracks the applied request numbers of 64 nodes (origins). Origin 66 takes over the table slot of origin 3,
        // whose requests must not count as duplicates for it.
        Assert.Equal(ResultCode.Ok, Apply(66, 6));
        Assert.Equal(ResultCode.Ok, Apply(66, 5));
    }

    [Theory]
    [InlineData("/a", "{\"a\": {\"x\" : [1, 2.0,\"\\u0041\"]}}", "[{\"x\":[1,2.0,\"A\"]}]")]
    [InlineData("/a", "{\"b\":1}", "[null]")]
    [InlineData("/a", "{\"a\":1,\"a\":2}", "[2]")]
    [InlineData("/l/1", "{\"l\":[10,20]}", "[20]")]
    [InlineData("/l/01", "{\"l\":[10,20]}", "[null]")]
    [InlineData("/l/2", "{\"l\":[10,20]}", "[null]")]
    [InlineData("/x~1y/~0", "{\"x/y\":{\"~\":true}}", "[true]")]
    [InlineData("", "\"\\ud800\"", "[null]")]
    [InlineData("", "12345678901234567890.0", "[12345678901234567890.0]")]
    [InlineData("/a", "{\"a\":", "[null]")]
    [InlineData("/a", "", "[null]")]
    [InlineData("/b /a/y /a! /a/x /", """{"":0,"a":{"x":1,"y":"2"},"a!":[3],"b":4}""", """[4,"2",[3],1,0]""")]
    [InlineData("/a/x /a/y", """{"a":{"x":1},"\u0061":{"y":2}}""", "[null,2]")]
    [InlineData("/a/x", """{"a":{"x":1},"a":2}""", "[null]")]
    [InlineData("/1/0 /10 /0/0", """[1,{"0":5}]""", "[5,null,null]")]
    [InlineData("/a /b /c", """{"a":"\ud800x","b":{"\udc00":1},"c":"\\ud800\n","\ud800":0}""", """[null,null,"\\ud800\u000a"]""")]
    [InlineData("", "\"\\ud83d\\uDE00\"", "[\"\U0001F600\"]")]
    public void AKeyIsDerivedFromPointersIntoThePayload(string pointers, string payload, string expected)
    {
        using var derived = new DerivedKey();
        ReadOnlySpan<byte> key = derived.Derive(
            new UniquePointers(pointers.Split(' ').Select(Encoding.UTF8.GetBytes)),
            PayloadKind.Json,
            Encoding.UTF8.GetBytes(payload)
        );
        Assert.Equal(expected, Encoding.UTF8.GetString(key));
    }

    [Fact]
    public void ALongDerivedKeyBecomesADigest()
    {
        using var derived = new DerivedKey();
        byte[] payload = Encoding.UTF8.GetBytes($"\"{new string('x', 5000)}\"");
        string key = Encoding.UTF8.GetString(
            derived.Derive(
                new UniquePointers([
                    [],
                ]),
                PayloadKind.Json,
                payload
            )
        );
        Assert.StartsWith("sha256:", key, StringComparison.Ordinal);
        Assert.Equal(71, key.Length);
    }

    [Fact]
    public void SettingsMergeAsAMergePatch()
    {
        byte[] target = Command.Encode(
            (in MessagePackWriter writer) =>
            {
                writer.WriteMapHeader(2);
                writer.WriteString("a");
                writer.WriteInt64(1);
                writer.WriteString("m");
                writer.WriteMapHeader(1);
                writer.WriteString("x");
                writer.WriteInt64(1);
            }
        );
        byte[] patch = Command.Encode(
            (in MessagePackWriter writer) =>
            {
                writer.WriteMapHeader(3);
                writer.WriteString("a");
                writer.WriteNil();
                writer.WriteString("m");
                writer.WriteMapHeader(2);
                writer.WriteString("x");
                writer.WriteNil();
                writer.WriteString("y");
                writer.WriteInt64(2);
                writer.WriteString("n");
                writer.WriteInt64(3);
            }
        );
        byte[] expected = Command.Encode(
            (in MessagePackWriter writer) =>
            {
                writer.WriteMapHeader(2);
                writer.WriteString("m");
                writer.WriteMapHeader(1);
                writer.WriteString("y");
                writer.WriteInt64(2);
                writer.WriteString("n");
                writer.WriteInt64(3);
            }
        );
        Assert.Equal(
            expected,
            Command.Encode((in MessagePackWriter writer) => Assert.True(MapMerge.TryMerge(target, patch, writer)))
        );
    }
}
