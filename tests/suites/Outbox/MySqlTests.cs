namespace RaftQueue.Suites.Outbox;

public abstract class MySqlTests(ITestOutputHelper output, Database database, string server)
    : OutboxTests(output, database, server)
{
    [Fact]
    public void TheRelayWorksWithTheTestQueue()
    {
        Cluster.Stop();
        StartShop("test-queue").AssertExit(0);
    }

    [Suite("outbox", Tier.All)]
    public sealed class MariaDb(ITestOutputHelper output, Database database) : MySqlTests(output, database, "mariadb");

    [Suite("outbox-mysql", Tier.Weekly)]
    public sealed class Version5(ITestOutputHelper output, Database database) : MySqlTests(output, database, "mysql=5.7.20");

    [Suite("outbox-mysql", Tier.Weekly)]
    public sealed class Version8(ITestOutputHelper output, Database database)
        : MySqlTests(output, database, "mysql-server=8.0.19");

    [Suite("outbox-mysql", Tier.Weekly)]
    public sealed class Version9(ITestOutputHelper output, Database database)
        : MySqlTests(output, database, "mysql-server=9.6.0");
}
