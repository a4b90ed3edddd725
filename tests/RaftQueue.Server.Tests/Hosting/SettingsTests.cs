using System.ComponentModel.DataAnnotations;
using Microsoft.Extensions.Configuration;
using RaftQueue.Server.Contracts;
using RaftQueue.Server.Hosting;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Hosting;

public sealed class SettingsTests
{
    [Fact]
    public void TheDocumentedExampleIsAccepted()
    {
        const string Json = """
            { "RaftQueue": {
                "ClusterId": "demo", "NodeId": 1, "DataDirectory": "/var/lib/raftqueue",
                "Http": "http://127.0.0.1:8080", "Peer": "127.0.0.1:9090", "AllowAnonymous": false,
                "Members": [ { "Id": 1, "Peer": "node1:9090", "Http": "http://node1:8080" },
                             { "Id": 2, "Peer": "node2:9090", "Http": "http://node2:8080" },
                             { "Id": 3, "Peer": "node3:9090", "Http": "http://node3:8080" } ],
                "Shards": 1, "HeartbeatMs": 50, "ElectionTimeoutMs": 300,
                "Durability": "quorum-fsync", "MemoryBudgetMiB": 1024 } }
            """;
        using var stream = new MemoryStream(Encoding.UTF8.GetBytes(Json));
        ServerOptions options = SettingsReader.Read(new ConfigurationBuilder().AddJsonStream(stream).Build());
        Assert.Equal(
            ("demo", 1, "/var/lib/raftqueue", "127.0.0.1:9090"),
            (options.ClusterId, options.NodeId, options.DataDirectory, options.Peer)
        );
        Assert.Equal([1, 2, 3], options.Members.Select(member => member.Id));
        Assert.Equal(
            (1, 50, 300, false, 1024),
            (options.Shards, options.HeartbeatMs, options.ElectionTimeoutMs, options.QuorumMemory, options.MemoryBudgetMiB)
        );
        Assert.Equal((8080, true), (options.Http.Port, options.Http.IsLoopback));
        Assert.Equal((1 << 20, 8 << 20, 60_000L), (options.Limits.PayloadBytes, options.Limits.BodyBytes, options.Limits.WaitMs));
    }

    /// <summary>A node of 1.2.0 reports 14 days by default, and nodes compare only the names that both report.</summary>
    [Fact]
    public void AnAbsentDefaultKeepDeadDiffersFromFourteenDaysOnlyAmongNewNodes()
    {
        const string FourteenDays = "1209600000";
        Dictionary<string, string?> settings = ValidSettings();
        Runtime.NodeOptions absent = NodeStartup.ToNodeOptions(Read(settings));
        settings["RaftQueue:DefaultKeepDeadMs"] = FourteenDays;
        Runtime.NodeOptions set = NodeStartup.ToNodeOptions(Read(settings));
        Assert.Equal((false, true), (absent.Settings.IsDefaultKeepDeadSet, set.Settings.IsDefaultKeepDeadSet));
        Assert.Equal(FourteenDays, absent.SharedSettings["DefaultKeepDeadMs"]);
        Assert.Single(absent.SharedSettings, one => set.SharedSettings[one.Key] != one.Value);
    }

    /// <summary>The limit of 10,000 queues applies to the whole cluster, not to each shard.</summary>
    [Theory]
    [InlineData(10_000, 1, 10_000)]
    [InlineData(10_000, 8, 1_541)]
    [InlineData(10_000, 32, 462)]
    [InlineData(3, 4, 3)]
    public void TheQueueLimitIsDividedAmongShards(long all, int shards, long perShard) =>
        Assert.Equal(perShard, NodeStartup.MaxQueuesPerShard(all, shards));

    [Theory]
    [InlineData("NodeId", "0", "integer from 1")]
    [InlineData("NodeId", "one", "integer from 1")]
    [InlineData("NodeId", "2", "members' ids")]
    [InlineData("NodeId", "", "integer from 1")]
    [InlineData("ClusterId", "", "1 to 128")]
    [InlineData("ClusterId", "a b", "1 to 128")]
    [InlineData("DataDirectory", "", "a directory")]
    [InlineData("Http", "127.0.0.1:8080", "http://ADDRESS:PORT")]
    [InlineData("Http", "ftp://127.0.0.1:8080", "http://ADDRESS:PORT")]
    [InlineData("Http", "http://127.0.0.1:99999", "http://ADDRESS:PORT")]
    [InlineData("Http", "http://127.0.0.1:8080/x", "http://ADDRESS:PORT")]
    [InlineData("Http", "http://0.0.0.0:8080", "AllowAnonymous")]
    [InlineData("Http", "http://*:8080", "AllowAnonymous")]
    [InlineData("Http", "http://10.0.0.1:8080", "AllowAnonymous")]
    [InlineData("Peer", "9090", "HOST:PORT")]
    [InlineData("Peer", "127.0.0.1:x", "HOST:PORT")]
    [InlineData("AllowAnonymous", "yes", "true or false")]
    [InlineData("Shards", "0", "integer from 1 to 256")]
    [InlineData("HeartbeatMs", "-1", "integer from 1")]
    [InlineData("HeartbeatMs", "1.5", "integer from 1")]
    [InlineData("ElectionTimeoutMs", "60", "integer from 150")]
    [InlineData("Durability", "fsync", "quorum-fsync or quorum-memory")]
    [InlineData("MemoryBudgetMiB", "1", "integer from 16")]
    [InlineData("MaxStateMiB", "1", "integer from 16 to 61440")]
    [InlineData("Limits:PayloadBytes", "0", "integer from 1")]
    [InlineData("Limits:Payload", "1", "is not a setting")]
    [InlineData("HttpLimits:MaxConnections", "0", "integer from 1")]
    [InlineData("Limits", "5", "a section")]
    [InlineData("Nodeid2", "5", "is not a setting")]
    [InlineData("NodeId:Value", "5", "is a section or a list")]
    [InlineData("Members:0:Id", "x", "integer from 1")]
    [InlineData("Members:0:Peer", "x", "HOST:PORT")]
    [InlineData("Members:0:Http", "node1:80", "http://HOST:PORT")]
    [InlineData("Members:0:Name", "x", "is not a setting")]
    [InlineData("Members:x:Id", "1", "is not a setting")]
    [InlineData("Members", "x", "a list")]
    [InlineData("Join", "true", "must name the nodes of the cluster")]
    [InlineData("MembersMoved", "true", "only for clusters that 'raftqueue dev' created")]
    [InlineData("PeerTls:Key", "k", "a PEM file")]
    [InlineData("AllowedHosts", "a b", "comma-separated host names")]
    [InlineData("PeerTls", "k", "a section")]
    [InlineData("TrustedProxies", "proxy1", "IP addresses or networks")]
    [InlineData("TrustedProxies", "10.0.0.1;10.0.0.2", "IP addresses or networks")]
    [InlineData("TrustedProxies", "10.0.0.0/33", "IP addresses or networks")]
    [InlineData("TrustedProxies:0", "10.0.0.1", "IP addresses or networks")]
    public void AnInvalidSettingIsReportedInOneLine(string name, string value, string expected)
    {
        Dictionary<string, string?> settings = ValidSettings();
        settings[$"RaftQueue:{name}"] = value;
        string message = Assert.Throws<SettingsException>(() => Read(settings)).Message;
        Assert.Contains($"RaftQueue:{name.Split(':')[0]}", message, StringComparison.Ordinal);
        Assert.Contains(expected, message, StringComparison.Ordinal);
        Assert.DoesNotContain('\n', message);
        if (
            value.Length > 0
            && !name.EndsWith(":Value", StringComparison.Ordinal)
            && !name.StartsWith("PeerTls", StringComparison.Ordinal)
            && name is not ("Members:x:Id" or "TrustedProxies:0")
        )
            Assert.Contains($"\"{value}\"", message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("RaftQueue:AdminToken")]
    [InlineData("RaftQueue:admintoken")]
    [InlineData("RaftQueue:AdminToken:0")]
    [InlineData("RaftQueue:AdminTokens")]
    [InlineData("RaftQueue:Members:0:AdminToken")]
    [InlineData("RaftQueue:HttpLimits:AdminToken")]
    public void AnAdminTokenIsNeverShown(string name)
    {
        Dictionary<string, string?> settings = ValidSettings();
        settings[name] = "s3cret";
        string message = Assert.Throws<SettingsException>(() => Read(settings)).ToString();
        Assert.Contains("AdminToken", message, StringComparison.OrdinalIgnoreCase);
        Assert.DoesNotContain("s3cret", message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("")]
    [InlineData("fifteen-letters")]
    [InlineData("sixteen letters!")]
    [InlineData("sechzehn-zeichen-ü")]
    public void AWeakOrMalformedAdminTokenIsRejected(string token)
    {
        Dictionary<string, string?> settings = ValidSettings();
        settings["RaftQueue:AdminToken"] = token;
        string message = Assert.Throws<SettingsException>(() => Read(settings)).Message;
        Assert.Contains("RaftQueue:AdminToken", message, StringComparison.Ordinal);
        Assert.Contains("16 to 512 of", message, StringComparison.Ordinal);
        settings["RaftQueue:AdminToken"] = "sixteen-letters.";
        ServerOptions options = Read(settings);
        Assert.NotNull(options.AdminToken);
        Assert.DoesNotContain("sixteen", options.ToString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(null, "s3cret-0123456789", "RaftQueue:AdminToken is missing; it is required if RaftQueue:PreviousAdminToken")]
    [InlineData("0123456789abcdef", "s3cret", "RaftQueue:PreviousAdminToken has an invalid value, which is not shown")]
    [InlineData("s3cret-0123456789", "s3cret-0123456789", "RaftQueue:PreviousAdminToken is the same as RaftQueue:AdminToken")]
    public void AnInvalidPreviousAdminTokenIsRejectedAndNeverShown(string? current, string previous, string expected)
    {
        Dictionary<string, string?> settings = new(ValidSettings()) { ["RaftQueue:PreviousAdminToken"] = previous };
        if (current is not null)
            settings["RaftQueue:AdminToken"] = current;
        string message = Assert.Throws<SettingsException>(() => Read(settings)).Message;
        Assert.StartsWith(expected, message, StringComparison.Ordinal);
        Assert.DoesNotContain("s3cret", message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("--AdminToken=s3cret")]
    [InlineData("--AdminToken", "s3cret")]
    [InlineData("--RaftQueue:AdminToken", "my", "s3cret")]
    [InlineData("--RaftQueue:AdminToken", "--s3cret")]
    public void AnAdminTokenOnTheCommandLineIsNeverShown(params string[] args)
    {
        string message = Assert.Throws<SettingsException>(() => ConfigurationSources.Build(args)).ToString();
        Assert.DoesNotContain("s3cret", message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("""{"AdminToken":"s3cret"}""")]
    [InlineData("""{"RaftQueue":{"AdminToken":ns3cret}}""")]
    [InlineData("""{"RaftQueue":{"AdminToken":"a","AdminToken":"s3cret"}}""")]
    public void AnAdminTokenInAnInvalidFileIsNeverShown(string content)
    {
        string file = Path.GetTempFileName();
        File.WriteAllText(file, content);
        string message = Assert.Throws<SettingsException>(() => ConfigurationSources.Build(["--config", file])).Message;
        File.Delete(file);
        Assert.DoesNotContain("s3cret", message, StringComparison.Ordinal);
    }

    [Fact]
    public void EachShardNeedsMemory()
    {
        Dictionary<string, string?> settings = ValidSettings();
        (settings["RaftQueue:Shards"], settings["RaftQueue:MemoryBudgetMiB"]) = ("8", "32");
        Assert.Equal(32, Read(settings).MemoryBudgetMiB);
        settings["RaftQueue:MemoryBudgetMiB"] = "31";
        string message = Assert.Throws<SettingsException>(() => Read(settings)).Message;
        Assert.Equal("RaftQueue:MemoryBudgetMiB is 31; it must be at least 4 for each of the 8 shards.", message);
    }

    [Theory]
    [InlineData("ClusterId")]
    [InlineData("NodeId")]
    [InlineData("DataDirectory")]
    [InlineData("Http")]
    [InlineData("Peer")]
    [InlineData("Members:0:Id")]
    public void AMissingSettingIsReported(string name)
    {
        Dictionary<string, string?> settings = ValidSettings();
        settings.Remove($"RaftQueue:{name}");
        string message = Assert.Throws<SettingsException>(() => Read(settings)).Message;
        Assert.Contains($"RaftQueue:{name} is missing", message, StringComparison.Ordinal);
    }

    [Fact]
    public void MembersMustDiffer()
    {
        Dictionary<string, string?> settings = ValidSettings();
        settings["RaftQueue:Members:1:Id"] = "1";
        settings["RaftQueue:Members:1:Peer"] = "127.0.0.1:9";
        settings["RaftQueue:Members:1:Http"] = "http://127.0.0.1:9";
        Assert.Contains("Members:1", Assert.Throws<SettingsException>(() => Read(settings)).Message, StringComparison.Ordinal);
        settings["RaftQueue:Members:1:Id"] = "2";
        settings["RaftQueue:Members:1:Peer"] = "127.0.0.1:9090";
        Assert.Contains("Members:1", Assert.Throws<SettingsException>(() => Read(settings)).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("http://0.0.0.0:80", true)]
    [InlineData("http://*:80", true)]
    [InlineData("http://[::]:80", true)]
    [InlineData("http://localhost:80", false)]
    [InlineData("http://[::1]:80", false)]
    [InlineData("http://127.0.0.5:80", false)]
    public void NonLoopbackAddressesRequireATokenOrAllowAnonymous(string http, bool needed)
    {
        Dictionary<string, string?> settings = ValidSettings();
        settings["RaftQueue:Http"] = http;
        string? rejected = Record.Exception(() => Read(settings))?.Message;
        Assert.Equal(needed, rejected is not null);
        if (rejected is not null)
            Assert.Matches("RaftQueue:AdminToken .* RaftQueue:AllowAnonymous ", rejected);
        Assert.Null(Record.Exception(() => Read(new(settings) { ["RaftQueue:AllowAnonymous"] = "true" })));
        Assert.Null(Record.Exception(() => Read(new(settings) { ["RaftQueue:AdminToken"] = "0123456789abcdef" })));
    }

    [Theory]
    [InlineData("127.0.0.1:9090", false)]
    [InlineData("localhost:9090", false)]
    [InlineData("[::1]:9090", false)]
    [InlineData("0.0.0.0:9090", true)]
    [InlineData("node1.raft:9090", true)]
    public void ANonLoopbackPeerAddressRequiresASecretOrCertificates(string peer, bool needed)
    {
        Dictionary<string, string?> settings = new(ValidSettings()) { ["RaftQueue:Peer"] = peer };
        string? rejected = Record.Exception(() => Read(settings))?.Message;
        Assert.Equal(needed, rejected is not null);
        if (rejected is not null)
            Assert.Matches("^RaftQueue:Peer .* RaftQueue:ClusterSecret .* RaftQueue:PeerTls,", rejected);
        settings["RaftQueue:ClusterSecret"] = "0123456789abcde";
        rejected = Assert.Throws<SettingsException>(() => Read(settings)).Message;
        Assert.Contains("16 characters or more", rejected, StringComparison.Ordinal);
        Assert.DoesNotContain("0123456789abcde", rejected, StringComparison.Ordinal);
        settings["RaftQueue:ClusterSecret"] = "0123456789abcdef";
        Assert.NotNull(Read(settings).ClusterSecret);
        settings["RaftQueue:PreviousClusterSecret"] = "fedcba9876543210";
        Assert.NotNull(Read(settings).ClusterSecret);
        settings.Remove("RaftQueue:ClusterSecret");
        Assert.StartsWith(
            "RaftQueue:ClusterSecret is missing",
            Assert.Throws<SettingsException>(() => Read(settings)).Message,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void TheCommandLineOverridesTheFile()
    {
        string file = Path.GetTempFileName();
        try
        {
            File.WriteAllText(file, """{"RaftQueue":{"NodeId":1,"Shards":4,"ClusterId":"file"}}""");
            IConfiguration configuration = ConfigurationSources.Build([
                "--config",
                file,
                "--RaftQueue:NodeId=2",
                "--RaftQueue:ClusterId",
                "line",
            ]);
            Assert.Equal(
                ("2", "4", "line"),
                (configuration["RaftQueue:NodeId"], configuration["RaftQueue:Shards"], configuration["RaftQueue:ClusterId"])
            );
        }
        finally
        {
            File.Delete(file);
        }
    }

    [Theory]
    [InlineData("{", "cannot be read as JSON")]
    [InlineData("{\"RaftQueue\":\n{ \"NodeId\" 1 }}", "LineNumber: 1")]
    [InlineData("""{"RaftQeue":{}}""", "RaftQeue")]
    public void AnInvalidFileIsRejected(string content, string expected)
    {
        string file = Path.GetTempFileName();
        try
        {
            File.WriteAllText(file, content);
            string message = Assert.Throws<SettingsException>(() => ConfigurationSources.Build(["--config", file])).Message;
            Assert.Contains(expected, message, StringComparison.Ordinal);
            Assert.DoesNotContain('\n', message);
        }
        finally
        {
            File.Delete(file);
        }
    }

    [Fact]
    public void InvalidArgumentsAreRejected()
    {
        Assert.Throws<SettingsException>(() => ConfigurationSources.Build(["--config"]));
        Assert.Throws<SettingsException>(() => ConfigurationSources.Build(["--config", "/nowhere/at/all.json"]));
        Assert.Throws<SettingsException>(() => ConfigurationSources.Build(["extra"]));
        Assert.Throws<SettingsException>(() => ConfigurationSources.Build(["--Other:NodeId=1"]));
        Assert.Contains(
            "--nonsense",
            Assert.Throws<SettingsException>(() => ConfigurationSources.Build(["--nonsense"])).Message,
            StringComparison.Ordinal
        );
        Assert.Throws<SettingsException>(() => ConfigurationSources.Build(["--RaftQueue:NodeId", "--RaftQueue:Shards=3"]));
        Assert.Equal("2", ConfigurationSources.Build(["--RaftQueue:NodeId", "2"])["RaftQueue:NodeId"]);
    }

    [Fact]
    public async Task InvalidConfigurationExitsWithCodeTwo()
    {
        Assert.Equal(2, await RaftQueueServer.RunAsync(["--config", "/nowhere/at/all.json"], CancellationToken.None));
        Assert.Equal(2, await RaftQueueServer.RunAsync(["--RaftQueue:NodeId=x"], CancellationToken.None));
    }

    [Fact]
    public void EverySettingIsDocumented()
    {
        string documents = File.ReadAllText(Path.Combine(SourceTree.Root, "docs", "operations", "configuration.md"));
        IEnumerable<string> settings = Names(typeof(ServerOptions), "")
            .Concat(Names(typeof(HttpLimits), "HttpLimits:"))
            .Concat(Names(typeof(RequestLimits), "Limits:"));
        Assert.All(settings, name => Assert.Contains($"`{name}`", documents, StringComparison.Ordinal));

        static IEnumerable<string> Names(Type type, string section) =>
            type.GetProperties()
                .Where(property => property.IsDefined(typeof(RangeAttribute), inherit: false))
                .Select(property => section + property.Name);
    }

    private static ServerOptions Read(Dictionary<string, string?> settings) =>
        SettingsReader.Read(new ConfigurationBuilder().AddInMemoryCollection(settings).Build());

    internal static Dictionary<string, string?> ValidSettings() =>
        new()
        {
            ["RaftQueue:ClusterId"] = "demo",
            ["RaftQueue:NodeId"] = "1",
            ["RaftQueue:DataDirectory"] = "/data",
            ["RaftQueue:Http"] = "http://127.0.0.1:8080",
            ["RaftQueue:Peer"] = "127.0.0.1:9090",
            ["RaftQueue:Members:0:Id"] = "1",
            ["RaftQueue:Members:0:Peer"] = "127.0.0.1:9090",
            ["RaftQueue:Members:0:Http"] = "http://127.0.0.1:8080",
        };
}
