namespace RaftQueue.Suites.Outbox;

public sealed partial class Database
{
    /// <summary>Replaces this PostgreSQL server's data with a streaming replica of the primary.</summary>
    public void Replicate(Database primary)
    {
        _server!.Stop("INT");
        Run($"find {Data} -mindepth 1 -delete");
        Run($"{AsUser} {PostgresPrograms}/pg_basebackup -d {primary.Url} -D {Data} -R -c fast --no-sync");
        EnsureRunning();
    }

    /// <summary>Makes the successor the primary, with all committed rows. This server is read-only afterward.</summary>
    public void FailOverTo(Database successor)
    {
        if (!IsPostgres)
        {
            // The sessions stay open, as in a switchover.
            Query("set global read_only = 1");
            successor.Query(Run($"mariadb-dump --no-defaults -h 127.0.0.1 -P {Port} -u root --skip-lock-tables test"));
            return;
        }

        // A server that shuts down first sends its whole log to the replicas that are connected.
        Eventually(() => Assert.Equal("streaming", Query("select state from pg_stat_replication")));
        Query($"alter system set primary_conninfo = '{successor.Url}'");
        _server!.Stop("INT");
        Assert.Equal("t", successor.Query("select pg_promote()"));
        Run($"{AsUser} touch {Data}/standby.signal");
        EnsureRunning();
        Assert.Equal("t", Query("select pg_is_in_recovery()"));
    }
}
