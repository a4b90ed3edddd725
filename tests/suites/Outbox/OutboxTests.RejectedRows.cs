namespace RaftQueue.Suites.Outbox;

public abstract partial class OutboxTests
{
    private const string Invalid = "{'priority':99}";
    private const string Unique = "'unique':{'key':'k','onConflict':'reject'}";

    [Fact]
    public void TheDatabaseRejectsAJobThatIsNotJson() =>
        Assert.NotEqual(0, Database.TryQuery("insert into raftqueue_outbox (queue, job) values ('q', '{')"));

    [Fact]
    public void ALargeRowHoldsOnlyItsGroupAcrossATakeoverUntilItIsCorrected()
    {
        Insert("large", "{'group':'ada','payload':1}");
        InsertValues("""('large', concat('{"payload":"', repeat('x', 1100000), '","group":"ada"}'))""");
        Insert("large", "{'group':'ada','payload':3}", "{'group':'grace','payload':4}");
        Insert("namesake", "{'group':'ada','payload':5}");
        AssertDrainFails("of queue large was rejected");
        AssertPayloads("large", 1, 4);
        AssertPayloads("namesake", 5);
        Assert.Equal(2, RowsLeft);

        Insert("large", "{'group':'ada','payload':6}", "{'payload':7}");
        StartRelay();
        Eventually(() => AssertPayloads("large", 1, 4, 7));
        AssertDrainFails("of queue large was rejected");
        Database.Query("""update raftqueue_outbox set job = '{"group":"ada","payload":2}' where error is not null""");
        Eventually(() => AssertPayloads("large", 1, 4, 7, 2, 3, 6));
        Drain();
    }

    // The group has more rows than the relay reads at once, and a second rejected row among them.
    [Fact]
    public void DeletingARejectedRowFreesItsGroupInOrder()
    {
        Insert(
            "long",
            Enumerable.Range(1, 900).Select(i => $"{{'group':'a','payload':{i},'priority':{(i is 1 or 700 ? 99 : 0)}}}")
        );
        AssertDrainFails("priority");
        Assert.Equal(900, RowsLeft);
        Database.Query("""delete from raftqueue_outbox where job like '%"payload":1,%'""");
        AssertDrainFails("priority");
        AssertPayloads("long", Enumerable.Range(2, 698));
        Database.Query("""delete from raftqueue_outbox where job like '%"payload":700,%'""");
        Drain();
        AssertPayloads("long", Enumerable.Range(1, 900).Except([1, 700]));
    }

    [Fact]
    public void ARejectedRowWithoutAGroupHoldsNoOtherRow()
    {
        // The first size also exceeds that of a request. MySQL 5.7 limits a value to 4 MiB by default.
        int bytes = Database.IsPostgres ? 9_000_000 : 3_000_000;
        Insert("loose", Invalid, "5");
        InsertValues($$"""('loose', concat('{"payload":"', repeat('x', {{bytes}}), '"}'))""");
        foreach (string job in Numbered(2))
        {
            Insert("loose", job);
            AssertDrainFails("was rejected");
        }

        AssertPayloads("loose", 1, 2);
        Assert.Equal(3, RowsLeft);
    }

    [Fact]
    public void AnInvalidQueueNameOrFieldIsRejectedLikeAnyOtherRow()
    {
        foreach (string queue in (string[])["", "..", "a/b", "a b", "%", "a?b"])
            Insert(queue, "{}");
        Insert("odd", Database.IsPostgres ? @"{'\u0000':1}" : @"{'\\u0000':1}", "{'group':{}}", "{'payload':1}");
        AssertDrainFails("was rejected");
        AssertPayloads("odd", 1);
        Assert.Equal(8, Count("raftqueue_outbox where error is not null"));
    }

    [Fact]
    public void ARejectedRowHoldsItsQueuesDefaultGroup()
    {
        Run($"raftqueue queues set fifo --group all");
        Insert("fifo", Invalid, "{'payload':1}", "{'group':'other','payload':2}");
        AssertDrainFails("priority");
        AssertPayloads("fifo", 2);
    }

    [Fact]
    public void AUniqueConflictHoldsNothing()
    {
        Insert("taken", [.. Numbered(2, $",'group':'a',{Unique}"), "{'group':'a','payload':3}"]);
        Drain();
        AssertPayloads("taken", 1, 3);
        Assert.Equal(1, Count("raftqueue_outbox_failed"));
    }

    [Fact]
    public void ARowThatConflictsForTheSecondTimeDoesNotStopTheRelay()
    {
        Insert("replayed", Numbered(2, $",{Unique}"));
        Drain();
        Database.Query(
            "insert into raftqueue_outbox (job_key, queue, job) select job_key, queue, job from raftqueue_outbox_failed"
        );
        Drain();
        Assert.Equal(0, RowsLeft);
    }

    // The group has more rows than the relay releases at once.
    [Fact]
    public void HeldRowsWhoseQueueIsCorrectedStayInOrder()
    {
        Insert("my orders", Numbered(600, ",'group':'a'"));
        AssertDrainFails("was rejected");
        Database.Query("update raftqueue_outbox set queue = 'moved'");
        Insert("moved", "{'group':'a','payload':601}");
        Drain();
        AssertPayloads("moved", Enumerable.Range(1, 601));
    }

    [Fact]
    public void ANumberIsAcceptedAsAGroupAndAsAHeaderValue()
    {
        Insert("numbers", "{'group':42,'headers':{'version':7}}");
        Drain();
        Assert.Equal("7", (string?)Assert.Single(Cluster.Jobs("numbers", "--group", "42"))["headers"]!["version"]);
    }

    [Fact]
    public void HeldRowsNeitherDelayOtherGroupsNorAreReadByEachPoll()
    {
        Insert("rejected", Enumerable.Repeat(Invalid, 128));
        Insert("many", Enumerable.Range(0, 16_384).Select(i => i % 2 == 0 ? "{'group':'a','priority':99}" : "{'group':'a'}"));
        Insert("many", "{'group':'b','payload':1}");
        AssertDrainFails("priority");
        AssertPayloads("many", 1);
        // Until autovacuum does this, PostgreSQL plans for an empty table, and counts old row versions as read.
        if (Database.IsPostgres)
            Database.Query("vacuum analyze raftqueue_outbox");
        long before = RowsRead();
        Insert("many", "{'group':'b','payload':2}");
        AssertDrainFails("priority");
        AssertPayloads("many", 1, 2);
        Assert.InRange(RowsRead() - before, 0, 7_999);
    }

    private long RowsRead()
    {
        string query = Database.IsPostgres
            ? "select seq_tup_read + (select sum(idx_tup_read) from pg_stat_user_indexes i where i.relid = t.relid) "
                + "from pg_stat_user_tables t where relid = 'raftqueue_outbox'::regclass"
            : "show global status like 'Handler_read%'";
        return Database.Query(query).Split('\n').Sum(line => long.Parse(line.Split('\t')[^1]));
    }
}
