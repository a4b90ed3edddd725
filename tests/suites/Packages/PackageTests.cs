using System.Runtime.InteropServices;
using System.Xml.Linq;
using System.Xml.XPath;
using RaftQueue.Suites.Outbox;

namespace RaftQueue.Suites.Packages;

/// <summary>Installs each package with the commands of the installation guide, and enqueues and handles a job with it.</summary>
[Suite("packages", Tier.All)]
public sealed partial class PackageTests(ITestOutputHelper output, Home home) : SuiteTest(output), IClassFixture<Home>
{
    private const string Payload = """{"to":"ada@example.org"}""";

    private Cluster _cluster = null!;

    [Fact]
    public void TheToolRunsAClusterAndAWorker()
    {
        Shell(Home.Guide("Install the .NET tool"));
        Assert.Equal(Home.Version, Shell("raftqueue --version").Split('+')[0]);
        StartShell($"raftqueue dev --port {_cluster.Port} --peer-port {_cluster.Port + 3}");
        _cluster.WaitUntilReady();
        Shell($"raftqueue enqueue mail '{Payload}'; raftqueue work mail --once -- cat");
        AssertJobSucceeded();
    }

    [Fact]
    public void TheKafkaToolForwardsAJob()
    {
        Shell(Home.Guide("Install the Kafka tool"));
        var kafka = new Kafka(this);
        Run($"kcat -L -b {kafka.Brokers} -t mail");
        _cluster.Start().Call("/v1/queues/mail/jobs", $$"""{"payload":{{Payload}}}""");
        StartShell($"raftqueue-kafka kafka://{kafka.Brokers}/mail --forward mail");
        Eventually(AssertJobSucceeded);
        Assert.Equal(Payload, Run($"kcat -C -b {kafka.Brokers} -t mail -o beginning -e -q"));
    }

    [Fact]
    public void TheHostingLibraryHandlesAJob()
    {
        BuildApplication("Hosting", "RaftQueue.Extensions.Hosting");
        _cluster.Start();
        Shell("built/app");
        AssertJobSucceeded();
    }

    [Fact]
    public void TheHangfireLibraryHandlesAJob()
    {
        BuildApplication("Hangfire", "RaftQueue.Hangfire", "Hangfire.NetCore");
        _cluster.Start();
        Shell("built/app");
        AssertJobSucceeded();
    }

    [Fact]
    public void TheOutboxLibrariesRelayAJob()
    {
        BuildApplication("Outbox", "RaftQueue.Outbox.EntityFrameworkCore", "Npgsql.EntityFrameworkCore.PostgreSQL");
        using var database = new Database();
        database.Reset("postgres");
        _cluster.Start();
        Shell($"built/app '{database.ConnectionString}'");
        AssertJobSucceeded();
    }

    [Fact]
    public void AnEmbeddedNodeHandlesAJobAndServesTheDashboard()
    {
        BuildApplication("Embedded", "RaftQueue.Embedded", "RaftQueue.AspNetCore");
        string printed = Shell("built/app --environment Development --urls http://127.0.0.1:0");
        Assert.Contains("<title>RaftQueue", printed, StringComparison.Ordinal);
        Assert.Contains("Sent to ada@example.org", printed, StringComparison.Ordinal);
    }

    [Fact]
    public void TheTestQueueRunsAScheduledJobAndPrintsNothingItself()
    {
        BuildApplication("Tested", "RaftQueue.Testing");
        Assert.Equal("Succeeded", Shell("built/app 2>&1"));
    }

    [Theory]
    [InlineData("Install the Python package")]
    [InlineData("Install the Python package from Git")]
    public void ThePythonClientHandlesAJob(string heading)
    {
        Require("git python3-aiohttp python3-pip python3-venv");
        home.CommitSources();
        CopySource("first_job.py");
        _cluster.Start();
        // Debian's packages replace PyPI: python3-aiohttp, and python3-setuptools-whl and python3-wheel-whl for pip's build.
        Shell(
            $"""
            /usr/bin/python3 -m venv --system-site-packages venv
            . venv/bin/activate
            export PIP_NO_INDEX=1 PIP_FIND_LINKS=/usr/share/python-wheels
            {Home.Guide(heading)}
            ls venv/lib/*/site-packages/raftqueue/py.typed
            python3 first_job.py
            """
        );
        AssertIsLicense(Shell("find venv -path '*/raftqueue-*/LICENSE'"));
        AssertJobSucceeded();
    }

    // Node.js 26 comes with npm 11. From version 12, npm rejects Git dependencies by default.
    [Theory]
    [InlineData("Install the npm package", "11.21.3")]
    [InlineData("Install the npm package from Git", "11.21.3")]
    [InlineData("Install the npm package from Git", "12.2.3")]
    public void TheTypeScriptClientHandlesAJob(string heading, string npmVersion)
    {
        Require("git node npm");
        home.CommitSources();
        CopySource("first-job.mjs");
        _cluster.Start();
        Shell(
            $"""
            npm install --prefix tools --ignore-scripts npm@{npmVersion}
            PATH="$PWD/tools/node_modules/.bin:$PATH"
            npm init --yes
            {Home.Guide(heading)}
            node --eval 'for (const name of ["otel", "outbox", "testing"]) require.resolve("raftqueue/" + name)'
            node first-job.mjs
            """
        );
        AssertIsLicense("node_modules/raftqueue/LICENSE");
        AssertJobSucceeded();
    }

    protected override void SetUp()
    {
        Require("root");
        Assert.NotEmpty(Directory.GetFiles(home.Packages));
        _cluster = new Cluster(this);
    }

    private void AssertJobSucceeded() =>
        Assert.Contains(
            "ada@example.org",
            Assert.Single(_cluster.Call("/v1/jobs?queue=mail&state=succeeded&fields=payload")["jobs"]!.AsArray())!.ToJsonString(),
            StringComparison.Ordinal
        );

    private void AssertIsLicense(string file) => Assert.Equal(ReadSource("LICENSE"), File.ReadAllText(Scratch.Path(file)));

    private void CopySource(string name) => Write(name, ReadSource($"tests/integration/packages/{name}"));

    private void BuildApplication(string program, params string[] packages)
    {
        Shell("dotnet new console --name app --output . --no-restore; rm Program.cs");
        CopySource($"{program}.cs");
        CopySource("Mail.cs");
        Shell(Home.Guide("Reference the libraries"));
        XDocument versions = XDocument.Parse(ReadSource("Directory.Packages.props"));
        foreach (string package in packages)
        {
            string version = package.StartsWith("RaftQueue.", StringComparison.Ordinal)
                ? Home.Version
                : versions.XPathSelectElement($"//PackageVersion[@Include='{package}']")!.Attribute("Version")!.Value;
            Shell($"dotnet add package {package} --version {version} --no-restore");
        }

        Shell("dotnet build -warnaserror --output built");
    }

    private string Shell(string commands) => string.Join('\n', StartShell(commands).AssertExit(0).Output);

    /// <summary>
    /// Starts commands in the test's directory, with the checkout hidden and the new home directory. The PID namespace ends every
    /// process that they leave behind. Its first process is <c>timeout</c>, because <c>dotnet tool install</c> hangs as PID 1.
    /// </summary>
    private ChildProcess StartShell(string commands)
    {
        string user = home.Scratch.Directory;
        string dotnet = Path.GetFullPath("../../..", RuntimeEnvironment.GetRuntimeDirectory());
        string[] variables =
        [
            $"HOME={user}",
            $"PATH={user}/.dotnet/tools:{dotnet}:{Environment.GetEnvironmentVariable("PATH")}",
            $"DOTNET_ROOT={dotnet}",
            $"DOTNET_CLI_HOME={user}",
            $"NUGET_PACKAGES={user}/.nuget/packages",
            "PYTHONPATH=",
            "DOTNET_NOLOGO=1",
            "DOTNET_CLI_TELEMETRY_OPTOUT=1",
            $"ConnectionStrings__queue={_cluster.Servers}",
        ];
        return Start(
            $"""
            unshare --mount --pid --fork --kill-child --mount-proc bash -c {"mount -t tmpfs none \"$PWD\" && exec \"$@\""} bash
            env -C {Scratch.Directory} {variables} timeout 600 bash -eo pipefail -c {commands}
            """
        );
    }
}
