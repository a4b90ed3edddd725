using System.Diagnostics;
using System.Formats.Tar;
using System.IO.Compression;
using System.Security.Cryptography;
using System.Text.Json;

namespace RaftQueue.Cli.Tests;

/// <summary>
/// Tests the commands on small data directories and backups of earlier versions; tests/releases has those with every feature.
/// Each comes from a single node that was killed. Its checkpoint and backup have jobs in most states, limits, groups and a
/// schedule, and its log adds a job with a unique key, a dead job and a finished job. The directory under Rejected has an unknown
/// format.
/// </summary>
[Trait("Category", "Long")]
public sealed class EarlierDirectoryTests : IDisposable
{
    private readonly Scratch _scratch = new();
    private readonly int _port = Scratch.FreePorts(2);

    public static TheoryData<string> Fixtures(string directory, string pattern) =>
        [
            .. Directory
                .GetFiles(Path.Combine(AppContext.BaseDirectory, directory), pattern)
                .Select(path => Path.GetRelativePath(AppContext.BaseDirectory, path)),
        ];

    public void Dispose() => _scratch.Dispose();

    [Theory]
    [MemberData(nameof(Fixtures), "Earlier", "*.tar.br")]
    public async Task AnEarlierVersionsDirectoryIsServedAndPassesTheCheck(string fixture)
    {
        string data = await UnpackAsync(fixture);
        (await Run.ToEndAsync("check", data)).Ok();
        await AssertServedAsync(fixture, data);
        (await Run.ToEndAsync("check", data)).Ok();
        await AssertServedAsync(fixture, data);
    }

    /// <summary>
    /// A node must reject a data directory of an unsupported format and leave it unchanged. If it mistook the files for corrupt
    /// ones, it would discard them one after the other.
    /// </summary>
    [Theory]
    [MemberData(nameof(Fixtures), "Earlier/Rejected", "*.tar.br")]
    public async Task ADirectoryOfAnotherFormatIsRejectedAndLeftUnchanged(string fixture)
    {
        string data = await UnpackAsync(fixture);
        Dictionary<string, string> before = Contents(data);
        foreach (string[] command in new[] { new[] { "check", data }, ["serve", "--config", await ConfigAsync(data)] })
        {
            Run.Result rejected = await Run.ToEndAsync(command);
            Assert.NotEqual(0, rejected.Code);
            Assert.Contains("that uses the format", rejected.Output + rejected.Error, StringComparison.Ordinal);
        }

        Assert.Equal(before, Contents(data));
    }

    [Theory]
    [MemberData(nameof(Fixtures), "Earlier", "*.rq.br")]
    public async Task AnEarlierVersionsBackupIsRestoredAndServed(string fixture)
    {
        string data = _scratch.Path("data");
        (await RestoreAsync(fixture, data)).Ok();
        await AssertServedAsync(fixture, data, hasLog: false);
        (await Run.ToEndAsync("check", data)).Ok();
    }

    private static BrotliStream Open(string fixture) =>
        new(File.OpenRead(Path.Combine(AppContext.BaseDirectory, fixture)), CompressionMode.Decompress);

    private static Dictionary<string, string> Contents(string directory) =>
        Directory
            .GetFiles(directory, "*", SearchOption.AllDirectories)
            .ToDictionary(path => path, path => Convert.ToHexString(SHA256.HashData(File.ReadAllBytes(path))));

    private async Task<string> UnpackAsync(string fixture)
    {
        string data = _scratch.Path("data");
        Directory.CreateDirectory(data);
        await using BrotliStream content = Open(fixture);
        await TarFile.ExtractToDirectoryAsync(content, data, overwriteFiles: false);
        return data;
    }

    private async Task<Run.Result> RestoreAsync(string fixture, string data)
    {
        string backup = _scratch.Path("backup.rq");
        await using (BrotliStream content = Open(fixture))
        await using (FileStream file = File.Create(backup))
            await content.CopyToAsync(file);
        return await Run.ToEndAsync("restore", backup, "--config", await ConfigAsync(data));
    }

    private async Task<string> ConfigAsync(string data)
    {
        string address = $"http://127.0.0.1:{_port}";
        string config = _scratch.Path("node.json");
        await File.WriteAllTextAsync(
            config,
            $$"""
            { "RaftQueue": {
                "ClusterId": "earlier", "NodeId": 1, "DataDirectory": "{{data}}", "Http": "{{address}}", "Peer": "127.0.0.1:{{_port
                + 1}}",
                "Members": [ { "Id": 1, "Peer": "127.0.0.1:{{_port + 1}}", "Http": "{{address}}" } ] } }
            """
        );
        return config;
    }

    private async Task AssertServedAsync(string fixture, string data, bool hasLog = true)
    {
        string idsFile = Path.ChangeExtension(Path.ChangeExtension(fixture, null), ".ids");
        string[] ids = await File.ReadAllLinesAsync(Path.Combine(AppContext.BaseDirectory, idsFile));
        (string ready, string withKey) = (ids[0], ids[1]);
        string address = $"http://127.0.0.1:{_port}";
        string config = await ConfigAsync(data);
        using Process node = Run.Start(environment: null, "serve", "--config", config, "--stop-with-input");
        Task<string> output = node.StandardOutput.ReadToEndAsync();
        await Run.UntilAsync("the node is ready", async () =>
        {
            Assert.False(node.HasExited, "the node exited");
            return (await Run.ToEndAsync("health", address)).Code == 0;
        });

        Assert.Equal(1, (await JobAsync("job", ready)).GetProperty("payload").GetProperty("n").GetInt32());
        JsonElement holder = await JobAsync("enqueue", "kept", "null", "--unique-key", "one");
        Assert.Equal(hasLog, holder.GetProperty("id").GetString() == withKey);
        Assert.Equal("0 0 1 1 *", (await JobAsync("schedules", "show", "yearly")).GetProperty("cron").GetString());
        node.StandardInput.Close();
        Assert.True(await Run.ExitAsync(node) == 0, await output);

        async Task<JsonElement> JobAsync(params string[] command) =>
            JsonElement.Parse((await Run.ToEndAsync([.. command, "--server", address, "--json"])).Ok());
    }
}
