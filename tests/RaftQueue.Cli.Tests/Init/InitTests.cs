using System.Runtime.Versioning;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Nodes;
using RaftQueue.Commands;
using RaftQueue.Init;

namespace RaftQueue.Cli.Tests;

/// <summary>Tests the files that <c>raftqueue init</c> writes, in this process and at a fixed time.</summary>
[UnsupportedOSPlatform("windows")]
public sealed class InitTests : IDisposable
{
    private static readonly DateTimeOffset Start = new(2030, 1, 1, 12, 0, 0, TimeSpan.Zero);

    private readonly Scratch _scratch = new();

    public void Dispose() => _scratch.Dispose();

    [Theory]
    [InlineData("Queue1.Example.org", "queue1.example.org", "queue1.example.org", "0.0.0.0")]
    [InlineData("10.0.0.1", "10.0.0.1", "10.0.0.1", "0.0.0.0")]
    [InlineData("FD00:0::1", "fd00::1", "[fd00::1]", "[::]")]
    public void ANodesCertificateAndAddressesAreForItsHostOnly(string given, string host, string inUrl, string wildcard)
    {
        Init($"{given} other --port 443 --peer-port 7000 --cluster-id shop");
        Init("--renew", Start.AddDays(1)); // reads the host back from the settings

        using X509Certificate2 certificate = TrustedCertificate(1, Start.AddDays(1));
        Assert.True(certificate.MatchesHostname(host, allowCommonName: false));
        Assert.False(certificate.MatchesHostname("other"));
        JsonNode settings = Settings(1);
        Assert.Equal(
            ["shop", $"https://{wildcard}:443", $"{wildcard}:7000", $"https://{inUrl}:443", $"{inUrl}:7000"],
            new[]
            {
                settings["ClusterId"],
                settings["Http"],
                settings["Peer"],
                settings["Members"]![0]!["Http"],
                settings["Members"]![0]!["Peer"],
            }.Select(value => $"{value}"),
            StringComparer.Ordinal
        );
    }

    [Fact]
    public void CertificatesHaveWhatStrictVerifiersRequireAndTolerateASlowClock()
    {
        Init("a");
        using X509Certificate2 node = TrustedCertificate(1, Start.AddHours(-12));
        using X509Certificate2 authority = X509Certificate2.CreateFromPem(Read("client/ca.crt"));

        Assert.Equal(
            authority.Extensions.OfType<X509SubjectKeyIdentifierExtension>().Single().SubjectKeyIdentifierBytes.ToArray(),
            node.Extensions.OfType<X509AuthorityKeyIdentifierExtension>().Single().KeyIdentifier?.ToArray()
        );
        Assert.Equal(X509KeyUsageFlags.KeyCertSign, authority.Extensions.OfType<X509KeyUsageExtension>().Single().KeyUsages);
        Assert.True(authority.Extensions.OfType<X509BasicConstraintsExtension>().Single().Critical);
        Assert.False(node.Extensions.OfType<X509BasicConstraintsExtension>().Single().CertificateAuthority);
        Assert.InRange((node.NotAfter - node.NotBefore).TotalDays, 730, 825);
    }

    [Fact]
    public void OnlyTheOwnerHasAccessAndNoSecretIsPrinted()
    {
        string printed = Init("a b c") + Init("--add d") + Init("--renew");

        const UnixFileMode ReadWrite = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        Assert.All(Directory.GetFileSystemEntries(_scratch.Directory, "*", SearchOption.AllDirectories), path =>
            Assert.Equal(File.Exists(path) ? ReadWrite : ReadWrite | UnixFileMode.UserExecute, File.GetUnixFileMode(path))
        );
        Assert.DoesNotContain(Read("client/admin-token").Trim(), printed, StringComparison.Ordinal);
        Assert.DoesNotContain(Read("node1/cluster-secret").Trim(), printed, StringComparison.Ordinal);
        Assert.NotEqual(Read("node1/admin-token"), Read("node1/cluster-secret"), StringComparer.Ordinal);
        string[] keys = [.. Snapshot().Values.Where(content => content.Contains("PRIVATE KEY", StringComparison.Ordinal))];
        Assert.Equal(1 + 4 + 4, keys.Length);
        Assert.Distinct(keys, StringComparer.Ordinal);
    }

    [Fact]
    public void TheSystemdUnitLoadsExactlyTheFilesOfANode()
    {
        Init("a");
        Assert.Equal(
            Directory
                .GetFiles(PathOf("node1"))
                .Select(Path.GetFileName)
                .Select(name => $"LoadCredential={name}:/etc/raftqueue/{name}")
                .Order(StringComparer.Ordinal),
            File.ReadLines(Path.Combine(AppContext.BaseDirectory, "raftqueue.service"))
                .Where(line => line.StartsWith("LoadCredential=", StringComparison.Ordinal))
                .Order(StringComparer.Ordinal),
            StringComparer.Ordinal
        );
    }

    [Theory]
    [InlineData("", "specify 1 to 9 hosts")]
    [InlineData("a b c d e f g h i j", "specify 1 to 9 hosts")]
    [InlineData("a b A", "a is listed twice")]
    [InlineData("a:8443", "is not a host")]
    [InlineData("https://a", "is not a host")]
    [InlineData("a,b,c", "is not a host")]
    [InlineData("*.example.org", "is not a host")]
    [InlineData("3", "is not a host")]
    [InlineData("10.0.0.256", "is not a host")]
    [InlineData("010.0.0.1", "is not a host")]
    [InlineData("0.0.0.0", "is not a host")]
    [InlineData("[fd00::1]:8443", "is not a host")]
    [InlineData("a --renwe", "\"--renwe\" is not a host")]
    [InlineData("a --port 0", "--port is 0")]
    [InlineData("a --port 9090", "they must differ")]
    [InlineData("a --cluster-id a/b", "--cluster-id must be")]
    [InlineData("a b --load-balancer B", "b cannot name both")]
    [InlineData("a --load-balancer lb:443", "is not a host")]
    [InlineData("--add a", "contains no nodes")]
    [InlineData("--renew", "contains no nodes")]
    public void InvalidArgumentsCreateNothing(string arguments, string message)
    {
        Assert.Contains(message, Assert.Throws<UsageException>(() => Init(arguments)).Message, StringComparison.Ordinal);
        Assert.Empty(Directory.GetFileSystemEntries(_scratch.Directory));
    }

    [Theory]
    [InlineData("a b c", "already exists")]
    [InlineData("--add B", "b is already node 2")]
    [InlineData("--add x", "at most 9 nodes")]
    [InlineData("--add", "exactly one HOST")]
    [InlineData("--add x y", "exactly one HOST")]
    [InlineData("--add x --port 1", "--port applies only to a new cluster")]
    [InlineData("--add x --load-balancer lb", "use it with --renew")]
    [InlineData("--renew --load-balancer c", "c cannot name both")]
    [InlineData("--renew a", "applies to all nodes")]
    [InlineData("--renew --add", "applies to all nodes")]
    public void InvalidArgumentsLeaveAnExistingClusterUnchanged(string arguments, string message)
    {
        Init("a b c d e f g h i");
        SortedDictionary<string, string> before = Snapshot();
        Assert.Contains(message, Assert.Throws<UsageException>(() => Init(arguments)).Message, StringComparison.Ordinal);
        Assert.Equal(before, Snapshot());
    }

    [Theory]
    [InlineData("ca/ca.key", "damaged")]
    [InlineData("ca/ca.crt", "damaged")]
    [InlineData("load-balancers", "lb:443")]
    [InlineData("node1/node.json", "damaged")]
    [InlineData("node1/node.json", "[]")]
    [InlineData("node1/node.json", """{ "RaftQueue": { "Members": [{ "Id": 1 }] } }""")]
    public void ADamagedFileIsReportedAndNothingChanges(string file, string content)
    {
        Init("a");
        File.WriteAllText(PathOf(file), content);
        SortedDictionary<string, string> before = Snapshot();
        Assert.Throws<IOException>(() => Init("--renew"));
        Assert.Throws<IOException>(() => Init("--add b"));
        Assert.Equal(before, Snapshot());
    }

    [Fact]
    public void AnAddedNodeJoinsWithTheEditedSettingsAndTheSameSecrets()
    {
        Init("a b c --port 7443");
        File.WriteAllText(
            PathOf("node3/node.json"),
            Read("node3/node.json").Replace("\"NodeId\"", "/* edited */ \"Shards\": 4, \"NodeId\"", StringComparison.Ordinal)
        );
        SortedDictionary<string, string> before = Snapshot();

        Init("--add d");
        string printed = Init("--add e");

        Assert.Contains("cluster add 5 --peer 'e:9090' --http 'https://e:7443'", printed, StringComparison.Ordinal);
        JsonNode settings = Settings(5);
        Assert.Equal((5, true, 4), ((int)settings["NodeId"]!, (bool)settings["Join"]!, (int)settings["Shards"]!));
        Assert.Equal([1, 2, 3, 4, 5], settings["Members"]!.AsArray().Select(member => (int)member!["Id"]!));
        Assert.All(["admin-token", "cluster-secret", "ca.crt"], name =>
            Assert.Equal(Read($"node1/{name}"), Read($"node5/{name}"))
        );
        using X509Certificate2 certificate = TrustedCertificate(5, Start);
        Assert.True(certificate.MatchesHostname("e"));
        Assert.Empty(before.Except(Snapshot()));
    }

    [Fact]
    public void RenewalReplacesOnlyCertificatesAndKeysAndKeepsThePreviousOnes()
    {
        Init("a b");
        Init("--add c");
        SortedDictionary<string, string> before = Snapshot();

        Init("--renew", Start.AddYears(1));
        Init("--renew", Start.AddYears(3));

        Assert.All([1, 2, 3], id => TrustedCertificate(id, Start.AddYears(4)).Dispose());
        SortedDictionary<string, string> after = Snapshot();
        Assert.Equal(
            ["node1/node.crt", "node1/node.key", "node2/node.crt", "node2/node.key", "node3/node.crt", "node3/node.key"],
            before.Except(after).Select(file => file.Key),
            StringComparer.Ordinal
        );
        Assert.Empty(before.Values.Except(after.Values, StringComparer.Ordinal));
    }

    [Fact]
    public void AddedAndRenewedCertificatesKeepTheNamesOfTheLoadBalancers()
    {
        Init("--load-balancer LB.example.org --load-balancer 10.0.0.9 a b");
        Init("--add c");
        AssertNames();
        Init("--renew");
        AssertNames();
        Assert.Contains(
            "cannot name both",
            Assert.Throws<UsageException>(() => Init("--add 10.0.0.9")).Message,
            StringComparison.Ordinal
        );

        void AssertNames()
        {
            Assert.Equal(["a", "lb.example.org", "10.0.0.9"], NamesOf(1));
            Assert.Equal(["c", "lb.example.org", "10.0.0.9"], NamesOf(3));
        }
    }

    [Fact]
    public void ARenewalAddsOrReplacesTheNamesOfTheLoadBalancers()
    {
        Init("a");
        Init("--renew --load-balancer old");
        Assert.Equal(["a", "old"], NamesOf(1));

        Init("--renew --load-balancer new");
        Init("--add b");

        Assert.Equal(["a", "new"], NamesOf(1));
        Assert.Equal(["b", "new"], NamesOf(2));
        Assert.Equal("old\n", Read("previous2/load-balancers"));
    }

    [Fact]
    public void ACertificateDoesNotOutliveItsAuthority()
    {
        Init("a");
        Assert.Contains("expire on 2050-01-0", Init("--renew", Start.AddYears(19)), StringComparison.Ordinal);
        IOException expired = Assert.Throws<IOException>(() => Init("--renew", Start.AddYears(21)));
        Assert.Contains("is valid only from", expired.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void AnAddedNodeNeverGetsAnOutdatedAdminToken()
    {
        Init("a b c");
        File.WriteAllText(PathOf("client/admin-token"), "a-token-that-was-rotated");

        UsageException exception = Assert.Throws<UsageException>(() => Init("--add d"));

        Assert.Contains("differs from", exception.Message, StringComparison.Ordinal);
        Assert.False(Directory.Exists(PathOf("node4")));
    }

    private string Init(string arguments, DateTimeOffset? now = null) =>
        InitCommand.Run(
            InitCommand.Build().Parse(["--dir", PathOf(""), .. arguments.Split(' ', StringSplitOptions.RemoveEmptyEntries)]),
            now ?? Start
        );

    private string PathOf(string name) => _scratch.Path($"cluster/{name}");

    private string Read(string name) => File.ReadAllText(PathOf(name));

    private JsonNode Settings(int id) => JsonNode.Parse(Read($"node{id}/node.json"))!["RaftQueue"]!;

    private List<string> NamesOf(int id)
    {
        using X509Certificate2 certificate = TrustedCertificate(id, Start);
        X509SubjectAlternativeNameExtension names = certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>().Single();
        return [.. names.EnumerateDnsNames(), .. names.EnumerateIPAddresses().Select(address => $"{address}")];
    }

    /// <summary>Returns the content of every file by its relative path.</summary>
    private SortedDictionary<string, string> Snapshot() =>
        new(
            Directory
                .GetFiles(_scratch.Directory, "*", SearchOption.AllDirectories)
                .ToDictionary(path => Path.GetRelativePath(PathOf(""), path), File.ReadAllText, StringComparer.Ordinal),
            StringComparer.Ordinal
        );

    /// <summary>Loads a node's certificate with its key, and asserts that it is trusted as a server and as a client.</summary>
    private X509Certificate2 TrustedCertificate(int id, DateTimeOffset at)
    {
        var certificate = X509Certificate2.CreateFromPem(Read($"node{id}/node.crt"), Read($"node{id}/node.key"));
        using var chain = new X509Chain();
        chain.ChainPolicy.TrustMode = X509ChainTrustMode.CustomRootTrust;
        chain.ChainPolicy.CustomTrustStore.ImportFromPem(Read("client/ca.crt"));
        chain.ChainPolicy.RevocationMode = X509RevocationMode.NoCheck;
        chain.ChainPolicy.VerificationTime = at.UtcDateTime;
        chain.ChainPolicy.ApplicationPolicy.Add(new Oid("1.3.6.1.5.5.7.3.1"));
        chain.ChainPolicy.ApplicationPolicy.Add(new Oid("1.3.6.1.5.5.7.3.2"));
        Assert.True(chain.Build(certificate), string.Join(", ", chain.ChainStatus.Select(status => status.Status)));
        return certificate;
    }
}
