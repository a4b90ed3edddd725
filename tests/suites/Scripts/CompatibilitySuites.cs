namespace RaftQueue.Suites.Scripts;

public sealed class CompatibilitySuites(ITestOutputHelper output) : ScriptSuite(output)
{
    [Fact, Suite("previous-logs", Tier.All, LastTier = Tier.Soak)]
    public void PreviousLogs() => Script("jepsen-style-tests/compatibility/logs.sh 40", needs: "git");

    [Fact, Suite("previous-logs-long", Tier.Weekly)]
    public void PreviousLogsLong() =>
        Script("jepsen-style-tests/compatibility/logs.sh $((8 * ${SOAK_MINUTES:-60}))", needs: "git");

    [Fact, Suite("previous-clients", Tier.All)]
    public void PreviousClients() => Script("jepsen-style-tests/compatibility/clients.sh", needs: $"{Clients} git");

    [Fact, Suite("previous-examples", Tier.All)]
    public void PreviousExamples() =>
        Script("jepsen-style-tests/compatibility/examples.sh", needs: $"{Clients} {Celery} git psql redis-server");

    [Fact, Suite("upgrade", Tier.All)]
    public void Upgrade() => Script("jepsen-style-tests/faults/upgrade/run.sh", needs: "git");

    [Fact, Suite("upgrade-from-3", Tier.All)]
    public void UpgradeFromVersion3() => Script("jepsen-style-tests/faults/upgrade/run.sh --from-3", needs: "git");

    [Fact, Suite("upgrade-compose", Tier.All)]
    public void UpgradeCompose() =>
        Script("jepsen-style-tests/faults/compose/upgrade.sh", needs: $"{Docker} git python3-aiohttp");

    [Fact, Suite("upgrade-next", Tier.All)]
    public void UpgradeNext() => Script("jepsen-style-tests/faults/upgrade/run.sh --next");
}
