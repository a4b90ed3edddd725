using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using RaftQueue.Server.Hosting;
using RaftQueue.Server.Observability;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Hosting;

/// <summary>Tests the settings that depend on the node's environment: files, cgroups, Kubernetes and logging.</summary>
public sealed class PlatformSettingsTests : IDisposable
{
    private const string Secret = "0123456789abcdef";
    private const string Previous = "fedcba9876543210";

    private readonly Scratch _scratch = new();

    public static TheoryData<string> Secrets { get; } =
    ["AdminToken", "PreviousAdminToken", "ClusterSecret", "PreviousClusterSecret"];

    public void Dispose() => _scratch.Dispose();

    [Fact]
    public async Task TokensFromFilesAreTrimmedAndAccepted()
    {
        var node = new TestNode(
            new()
            {
                ["RaftQueue:AdminTokenFile"] = Write("token", $"\uFEFF {Secret}\r\n"),
                ["RaftQueue:PreviousAdminTokenFile"] = Write("previous", $"{Previous}\n"),
            }
        );
        await node.InitializeAsync();
        try
        {
            foreach ((string token, int status) in new[] { (Secret, 200), (Previous, 200), ($"{Secret}0", 401) })
            {
                (string, string) header = ("Authorization", $"Bearer {token}");
                Assert.Equal(status, (await node.Http.SendAsync(HttpMethod.Get, "/v1/cluster", null, null, header)).Status);
            }
        }
        finally
        {
            await node.DisposeAsync();
        }
    }

    [Fact]
    public void AClusterSecretFromAFileProtectsThePeerPort() =>
        Assert.NotNull(
            Read("RaftQueue:Peer=0.0.0.0:9090", $"RaftQueue:ClusterSecretFile={Write("secret", $"{Secret}\n")}").ClusterSecret
        );

    [Theory]
    [MemberData(nameof(Secrets))]
    public void AnUnusableSecretFileIsReportedWithoutTheSecret(string name)
    {
        string setting = $"RaftQueue:{name}File";
        Check("does not exist", $"{setting}={Secret}");
        Check("does not exist", $"{setting}=");
        Check("is a directory", $"{setting}={_scratch.Directory}");
        Check("is empty", $"{setting}={Write("blank", " \n")}");
        Check("too large", $"{setting}={Write("large", string.Concat(Enumerable.Repeat(Secret, 2000)))}");
        Check("content is invalid", $"{setting}={Write("short", Secret[..10])}");
        Check("both set", $"{setting}={Write("valid", Secret)}", $"RaftQueue:{name}={Secret}");

        void Check(string expected, params string[] settings)
        {
            string message = Assert.Throws<SettingsException>(() => Read(settings)).Message;
            Assert.Contains(setting, message, StringComparison.Ordinal);
            Assert.Contains(expected, message, StringComparison.Ordinal);
            Assert.DoesNotContain(Secret[..10], message, StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData(512L, "0::/", "memory.max=536870912")]
    [InlineData(null, "0::/a", "a/memory.max=max", "a/memory.high=max")]
    [InlineData(256L, "0::/a/b", "a/b/memory.max=536870912", "a/memory.max=268435456", "c/memory.max=1048576")]
    [InlineData(256L, "0::/a", "a/memory.max=536870912", "a/memory.high=268435456")]
    [InlineData(512L, "5:cpu:/b\n4:memory:/a:1\n0::/", "memory/a:1/memory.limit_in_bytes=536870912")]
    [InlineData(512L, "4:memory:/docker/id", "memory/memory.limit_in_bytes=536870912")]
    [InlineData(null, "4:memory:/", "memory/memory.limit_in_bytes=9223372036854771712")]
    [InlineData(null, null)]
    public void TheLowestLimitOfTheCgroupAndItsAncestorsApplies(long? expectedMiB, string? cgroups, params string[] files)
    {
        if (cgroups is not null)
            Write("proc/self/cgroup", $"{cgroups}\n");
        foreach (string[] file in files.Select(file => file.Split('=')))
            Write($"sys/fs/cgroup/{file[0]}", $"{file[1]}\n");
        Assert.Equal(expectedMiB, CgroupMemory.ReadLimitMiB(_scratch.Directory));
    }

    [Theory]
    [InlineData(null, 1024, false)]
    [InlineData(8192L, 1024, false)]
    [InlineData(1024L, 512, false)]
    [InlineData(512L, 128, false)]
    [InlineData(32L, 16, true)]
    [InlineData(512L, 256, true, "RaftQueue:Shards=64")]
    [InlineData(512L, 128, false, "RaftQueue:MemoryBudgetMiB=128")]
    [InlineData(512L, 129, true, "RaftQueue:MemoryBudgetMiB=129")]
    [InlineData(8192L, 4096, false, "RaftQueue:MemoryBudgetMiB=4096")]
    [InlineData(null, 4096, false, "RaftQueue:MemoryBudgetMiB=4096")]
    public void TheBudgetFitsTheMemoryLimitOrTheNodeWarns(long? limitMiB, int budgetMiB, bool warns, params string[] settings)
    {
        ServerOptions options = SettingsReader.Read(Configuration(settings), memoryLimitMiB: limitMiB);
        Assert.Equal(budgetMiB, options.MemoryBudgetMiB);
        using var log = new RecordedLog();
        MemoryBudget.Log(options, log);
        Assert.Equal(warns, log.Lines.Any(line => line.Contains("may be killed", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData(500, 1, 64)]
    [InlineData(1536, 1, 170)]
    [InlineData(20_480, 4, 1621)]
    [InlineData(1L << 40, 1, 32_768)]
    public void TheDefaultStateLimitFitsTheVolume(long volumeMiB, int shards, int limitMiB) =>
        Assert.Equal(limitMiB, StateLimit.DefaultMiB(volumeMiB << 20, shards));

    [Theory]
    [InlineData(0, "RaftQueue:Http=http://*:8080")]
    [InlineData(0, "KUBERNETES_SERVICE_HOST=10.0.0.1")]
    [InlineData(3000, "KUBERNETES_SERVICE_HOST=10.0.0.1", "RaftQueue:Http=http://*:8080")]
    [InlineData(0, "KUBERNETES_SERVICE_HOST=10.0.0.1", "RaftQueue:Http=http://*:8080", "RaftQueue:ShutdownDelayMs=0")]
    public void OnlyAPodThatServesOthersDelaysItsShutdownByDefault(int expectedMs, params string[] settings) =>
        Assert.Equal(expectedMs, Read([.. settings, "RaftQueue:AllowAnonymous=true"]).ShutdownDelayMs);

    [Theory]
    [InlineData("Microsoft.AspNetCore.Routing", LogLevel.Warning)]
    [InlineData("Microsoft.AspNetCore.Routing", LogLevel.Warning, "Logging:LogLevel:Default=Debug")]
    [InlineData("Microsoft.AspNetCore.Routing", LogLevel.Warning, "Logging:Console:LogLevel:Default=Debug")]
    [InlineData("Microsoft.AspNetCore.Routing", LogLevel.Error, "Logging:LogLevel:Default=Error")]
    [InlineData("Microsoft.AspNetCore.Routing", LogLevel.Debug, "Logging:LogLevel:Microsoft=Debug")]
    [InlineData("Microsoft.AspNetCore.Hosting.Diagnostics", LogLevel.None, "Logging:Console:LogLevel:Default=Debug")]
    [InlineData(
        "Microsoft.AspNetCore.Hosting.Diagnostics",
        LogLevel.Information,
        "Logging:LogLevel:Microsoft.AspNetCore.Hosting.Diagnostics=Information"
    )]
    [InlineData("RaftQueue", LogLevel.Debug, "Logging:LogLevel:Default=Debug")]
    [InlineData("RaftQueue", LogLevel.Debug, "Logging:LogLevel:Default=DEBUG", "Logging:LogLevel:RaftQueue=")]
    public void TheFrameworkLogsRequestsOnlyIfItsCategoryIsNamed(string category, LogLevel lowest, params string[] settings)
    {
        using ServiceProvider services = new ServiceCollection()
            .AddLogging(logging => ConsoleLogging.Configure(logging, Configuration(settings).GetSection("Logging")))
            .BuildServiceProvider();
        ILogger logger = services.GetRequiredService<ILoggerFactory>().CreateLogger(category);
        Assert.Equal(lowest, Enum.GetValues<LogLevel>().First(level => level == LogLevel.None || logger.IsEnabled(level)));
    }

    [Fact]
    public void AnUnknownLogFormatIsRejected()
    {
        IConfigurationSection settings = Configuration(["Logging:Console:FormatterName=xml"]).GetSection("Logging");
        SettingsException exception = Assert.Throws<SettingsException>(() =>
            new ServiceCollection().AddLogging(logging => ConsoleLogging.Configure(logging, settings))
        );
        Assert.Contains("Logging:Console:FormatterName is \"xml\"", exception.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("Logging:LogLevel:Default", "Info", "Trace, Debug, Information, Warning, Error, Critical or None")]
    [InlineData("Logging:LogLevel:RaftQueue", "99", "Information")]
    [InlineData("Logging:Console:loglevel:Microsoft.AspNetCore", "warn", "Warning")]
    [InlineData("Logging:Console:LogToStandardErrorThreshold", "Fatal", "Critical")]
    [InlineData("Logging:LogLevel", "Debug", "Logging:LogLevel:Default")]
    public void AnInvalidLogLevelIsRejected(string name, string value, string remedy)
    {
        IConfigurationSection settings = Configuration([$"{name}={value}"]).GetSection("Logging");
        SettingsException exception = Assert.Throws<SettingsException>(() =>
            LoggerFactory.Create(logging => ConsoleLogging.Configure(logging, settings))
        );
        Assert.Matches($"^{name} is \"{value}\"; it must be .*{remedy}", exception.Message);
    }

    private static ServerOptions Read(params string[] settings) => SettingsReader.Read(Configuration(settings));

    private static IConfiguration Configuration(string[] settings) =>
        new ConfigurationBuilder().AddInMemoryCollection(SettingsTests.ValidSettings()).AddCommandLine(settings).Build();

    private string Write(string name, string content)
    {
        string path = _scratch.Path(name);
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        File.WriteAllText(path, content);
        return path;
    }
}
