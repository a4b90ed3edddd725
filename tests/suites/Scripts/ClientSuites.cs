namespace RaftQueue.Suites.Scripts;

public sealed class ClientSuites(ITestOutputHelper output) : ScriptSuite(output)
{
    [Fact, Suite("conformance", Tier.Core)]
    public void Conformance() => Script("tests/integration/conformance/run.sh", needs: Clients);

    [Fact, Suite("programs", Tier.Weekly, Lane = Lane.Side)]
    public void Programs() =>
        Script("tests/integration/conformance/run.sh --scenario generated_programs --programs 300", needs: Clients);

    [Fact, Suite("temporal", Tier.Weekly, Lane = Lane.Side)]
    public void Temporal() => Script("tests/integration/conformance/temporal/run.sh", needs: "micromamba npm");

    [Fact, Suite("resume", Tier.Soak)]
    public void Resume() => Script("tests/integration/resume/run.sh", needs: Clients);

    [Fact, Suite("generated-client", Tier.All)]
    public void GeneratedClient() => Script("tests/integration/generated-client/run.sh", needs: "curl npm");

    [Fact, Suite("aot", Tier.All, LastTier = Tier.All)]
    public void Aot() => Script("tests/integration/aot/run.sh");

    [Fact, Suite("aot-native", Tier.Soak)]
    public void AotNative() => Script("tests/integration/aot/run.sh --native", needs: "gcc");

    [Fact, Suite("aspire", Tier.Weekly)]
    public void Aspire() => Script("tests/integration/aspire/soak.sh");

    [Fact, Suite("aspnet-host", Tier.Soak)]
    public void AspnetHost() => Script("tests/integration/aspnet-host/run.sh", needs: "curl jq");

    [Fact, Suite("dotnet-apps", Tier.Weekly)]
    public void DotnetApps() => Script("tests/integration/dotnet-apps/run.sh", needs: "curl");

    [Fact, Suite("python", Tier.Core, Lane = Lane.Side)]
    public void Python() => Script("clients/python/tests/ci.sh", needs: "openssl mypy python3-aiohttp python3-hypothesis");

    [Fact, Suite("python-apps", Tier.Weekly)]
    public void PythonApps() => Script("tests/integration/python-apps/run.sh", needs: "micromamba npm curl memcached psql");

    [Fact, Suite("python-hosts", Tier.Weekly)]
    public void PythonHosts() => Script("tests/integration/python-hosts/run.sh", needs: "micromamba openssl psql");

    [Fact, Suite("typescript", Tier.Core)]
    public void Typescript() => Script("clients/typescript/test/ci.sh", needs: "npm openssl");

    [Fact, Suite("node-apps", Tier.Weekly)]
    public void NodeApps() => Script("tests/integration/node-apps/run.sh", needs: "micromamba curl psql");

    [Fact, Suite("runtimes", Tier.Weekly)]
    public void Runtimes() => Script("tests/integration/runtimes/run.sh", needs: "npm micromamba");
}
