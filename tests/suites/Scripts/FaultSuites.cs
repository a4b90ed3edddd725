namespace RaftQueue.Suites.Scripts;

public sealed class FaultSuites(ITestOutputHelper output) : ScriptSuite(output)
{
    private const string Network = "root ip iptables";
    private const string Disks = "root ip python3-fusepy mkfs.ext4 mkfs.xfs mkfs.btrfs";
    private const string Machines = "root ip systemd-analyze curl jq python3";
    private const string Kubelet = $"{Network} micromamba containerd runc curl openssl jq python3";

    // Three runs of every overload row take 50 minutes, so they are recorded in three parts.
    private const string HttpsRows = "stall-https single-https batches-https slow-syncs-https healthy-https";
    private const string LargeRows = "large large-failover";

    [Fact, Suite("simulation", Tier.Core, LastTier = Tier.Core)]
    public void Simulation() => Script("jepsen-style-tests/Simulation/run.sh 100");

    [Fact, Suite("simulation-300", Tier.All, LastTier = Tier.All)]
    public void Simulation300() => Script("jepsen-style-tests/Simulation/run.sh 300");

    [Fact, Suite("simulation-long", Tier.Soak, Lane = Lane.Idle)]
    public void SimulationLong() => Script("jepsen-style-tests/Simulation/run.sh $((40 * ${SOAK_MINUTES:-60}))");

    [Fact, Suite("mutants", Tier.All)]
    public void Mutants() => Script("jepsen-style-tests/mutants/run.sh", needs: "git");

    [Fact, Suite("failover", Tier.Core, LastTier = Tier.All)]
    public void Failover() => Script("jepsen-style-tests/faults/failover/run.sh");

    [Fact, Suite("failover-python", Tier.All, LastTier = Tier.All)]
    public void FailoverPython() =>
        Script("jepsen-style-tests/faults/failover/run.sh --language python --shards 4", needs: Clients);

    [Fact, Suite("failover-typescript", Tier.All, LastTier = Tier.All)]
    public void FailoverTypeScript() =>
        Script("jepsen-style-tests/faults/failover/run.sh --language typescript --nodes 5", needs: Clients);

    [Fact, Suite("failover-long", Tier.Soak, Lane = Lane.Side)]
    public void FailoverLong() => Script("jepsen-style-tests/faults/failover/matrix.sh 30", needs: Clients);

    [Fact, Suite("failover-mutants", Tier.Soak)]
    public void FailoverMutants() => Script("jepsen-style-tests/mutants/failover.sh", needs: "git");

    [Fact, Suite("partition", Tier.Core)]
    public void Partition() => Script("jepsen-style-tests/faults/partition/run.sh", needs: Network);

    [Fact, Suite("partition-limit", Tier.Soak)]
    public void PartitionLimit() => Script("jepsen-style-tests/faults/partition/run.sh --limit", needs: Network);

    [Fact, Suite("partition-5", Tier.Soak)]
    public void Partition5() => Script("jepsen-style-tests/faults/partition/run.sh --nodes 5 --plain", needs: Network);

    [Fact, Suite("partition-compose", Tier.Soak)]
    public void PartitionCompose() => Script("jepsen-style-tests/faults/partition/run.sh --compose", needs: $"{Docker} iptables");

    [Fact, Suite("partition-compose-5", Tier.Soak)]
    public void PartitionCompose5() =>
        Script("jepsen-style-tests/faults/partition/run.sh --compose --nodes 5", needs: $"{Docker} iptables");

    [Fact, Suite("partition-mutants", Tier.Soak)]
    public void PartitionMutants() => Script("jepsen-style-tests/mutants/partition.sh", needs: Network);

    [Fact, Suite("gray", Tier.All, LastTier = Tier.All, Lane = Lane.Alone)]
    public void Gray() => Script("jepsen-style-tests/faults/gray/run.sh --short --plain", needs: $"{Network} {Clients} gcc");

    [Fact, Suite("gray-long", Tier.Soak, Lane = Lane.Alone)]
    public void GrayLong() =>
        Script("jepsen-style-tests/faults/gray/run.sh", needs: $"{Network} {Clients} gcc strace micromamba");

    [Fact, Suite("overload", Tier.All, LastTier = Tier.All, Lane = Lane.Alone)]
    public void Overload() =>
        RunOverload("--runs 3 stall stall-https single batches teams many-cores healthy messages slow-syncs");

    [Fact, Suite("overload-once", Tier.Soak, LastTier = Tier.Soak, Lane = Lane.Alone)]
    public void OverloadOnce() => RunOverload("--runs 1");

    [Fact, Suite("overload-long", Tier.Weekly, Lane = Lane.Alone)]
    public void OverloadLong() => RunOverload($"--runs 3 --except {HttpsRows} {LargeRows}");

    [Fact, Suite("overload-https", Tier.Weekly, Lane = Lane.Alone)]
    public void OverloadHttps() => RunOverload($"--runs 3 {HttpsRows}");

    [Fact, Suite("overload-large", Tier.Weekly, Lane = Lane.Alone)]
    public void OverloadLarge() => RunOverload($"--runs 3 {LargeRows}");

    [Fact, Suite("power-loss", Tier.All, LastTier = Tier.All)]
    public void PowerLoss() => Script("jepsen-style-tests/faults/power-loss/run.sh --short", needs: Disks);

    [Fact, Suite("power-loss-long", Tier.Soak)]
    public void PowerLossLong() => Script("jepsen-style-tests/faults/power-loss/run.sh", needs: Disks);

    [Fact, Suite("systemd", Tier.All, LastTier = Tier.Soak)]
    public void Systemd() => Script("jepsen-style-tests/faults/systemd/run.sh --short", needs: Machines);

    [Fact, Suite("systemd-long", Tier.Weekly)]
    public void SystemdLong() => Script("jepsen-style-tests/faults/systemd/run.sh", needs: Machines);

    [Fact, Suite("kubernetes", Tier.All, LastTier = Tier.Soak)]
    public void Kubernetes() => Script("jepsen-style-tests/faults/kubernetes/run.sh --short", needs: Kubelet);

    [Fact, Suite("kubernetes-long", Tier.Weekly)]
    public void KubernetesLong() => Script("jepsen-style-tests/faults/kubernetes/run.sh", needs: Kubelet);

    [Fact, Suite("compose", Tier.All)]
    public void Compose() => Script("jepsen-style-tests/faults/compose/run.sh", needs: Docker);

    [Fact, Suite("dockerfile", Tier.Soak)]
    public void Dockerfile() => Script("jepsen-style-tests/faults/compose/dockerfile.sh", needs: $"{Docker} debootstrap");

    [Fact, Suite("memory", Tier.Soak, Lane = Lane.Alone)]
    public void Memory() => Script("jepsen-style-tests/faults/memory/run.sh");

    [Fact, Suite("scale", Tier.Soak, Lane = Lane.Alone)]
    public void Scale() => Script("tests/benchmarks/scale/run.sh");

    private void RunOverload(string arguments) =>
        Script($"jepsen-style-tests/faults/overload/run.sh {arguments}", needs: $"{Network} {Clients} gcc openssl");
}
