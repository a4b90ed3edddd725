using System.Diagnostics;
using System.Text.Json.Nodes;

namespace RaftQueue.Cli.Tests;

/// <summary>Runs a node whose working directory is not the directory of its settings file.</summary>
[Trait("Category", "Long")]
public sealed class RelativePathTests : IDisposable
{
    private readonly Scratch _settings = new();
    private readonly Scratch _working = new();
    private readonly int _port = Scratch.FreePorts(2);

    public void Dispose()
    {
        _settings.Dispose();
        _working.Dispose();
    }

    [Fact]
    public async Task PathsInTheFileAreRelativeToTheFile()
    {
        string error = await ServeAsync(settings =>
        {
            settings["DataDirectory"] = "./data";
            foreach (string name in new[] { "AdminToken", "PreviousAdminToken", "ClusterSecret", "PreviousClusterSecret" })
            {
                File.WriteAllText(_settings.Path(name), $"{name}-0123456789abcdef0123456789abcdef");
                settings[$"{name}File"] = name;
            }
        });

        Assert.True(File.Exists(_settings.Path("data/identity")), error);
        Assert.Empty(Directory.GetFileSystemEntries(_working.Directory));
    }

    [Fact]
    public async Task DataInTheWorkingDirectoryIsNotReplacedByAnEmptyDirectory()
    {
        const string Override = "--RaftQueue:DataDirectory=data";
        Assert.Empty(await ServeAsync(UseRelativeData, Override));
        Assert.True(File.Exists(_working.Path("data/identity")));

        string error = await ServeAsync(UseRelativeData);
        Assert.Contains(_settings.Path("data"), error, StringComparison.Ordinal);
        Assert.Contains(_working.Path("data"), error, StringComparison.Ordinal);

        Assert.Empty(await ServeAsync(UseRelativeData, Override));
        Assert.False(Directory.Exists(_settings.Path("data")));

        static void UseRelativeData(JsonObject settings) => settings["DataDirectory"] = "data";
    }

    [Fact]
    public async Task AMissingSecretFileIsReportedWithItsDirectoryButWithoutTheValue()
    {
        const string Secret = "hunter2/hunter2";
        string fromFile = await ServeAsync(settings => settings["AdminTokenFile"] = Secret);
        string fromArgument = await ServeAsync(change: null, $"--RaftQueue:AdminTokenFile={Secret}");

        Assert.Contains($"does not exist under \"{_settings.Directory}\"", fromFile, StringComparison.Ordinal);
        Assert.Contains($"does not exist under \"{_working.Directory}\"", fromArgument, StringComparison.Ordinal);
        Assert.DoesNotContain("hunter2", fromFile + fromArgument, StringComparison.Ordinal);
    }

    /// <summary>Runs a node until it is ready. Returns its error if it exits instead, and otherwise an empty string.</summary>
    private async Task<string> ServeAsync(Action<JsonObject>? change, params string[] arguments)
    {
        string config = UsageTests.Config(_settings, "relative", _port, change);
        using Process node = Run.StartIn(_working.Directory, ["serve", "--config", config, .. arguments]);
        _ = node.StandardOutput.ReadToEndAsync();
        Task<string> error = node.StandardError.ReadToEndAsync();
        try
        {
            await Run.UntilAsync("the node is ready or has exited", async () =>
                node.HasExited || (await Run.ToEndAsync("health", $"http://127.0.0.1:{_port}")).Code == 0
            );
            return node.HasExited ? $"Exit code {node.ExitCode}: {await error}" : "";
        }
        finally
        {
            node.Kill();
            await node.WaitForExitAsync();
        }
    }
}
