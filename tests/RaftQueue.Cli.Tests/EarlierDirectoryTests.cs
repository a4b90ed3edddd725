using System.Diagnostics;
using System.Formats.Tar;
using System.IO.Compression;
using System.Security.Cryptography;
using System.Text.Json;

namespace RaftQueue.Cli.Tests;

/// <summary>
/// Tests data directories written by earlier versions, named by their creation date. Each comes from a single node that was
/// killed. Its checkpoint has jobs in most states, limits, groups and a schedule, and its log adds a job with a unique key, a
/// dead job and a finished job. The directories under Refused have formats that are no longer supported.
/// <c>tests/scripts/save-data-directory.sh</c> saves a directory of the current format.
/// </summary>
[Trait("Category", "Long")]
public sealed class EarlierDirectoryTests : IDisposable
{
    private const string Ready = "0000000000000g000000000001";
    private const string WithKey = "00000000000050000000000009";
    private readonly Scratch _scratch = new();
    private readonly int _port = Scratch.FreePorts(2);

    public static TheoryData<string> Days => DaysIn("Earlier");

    public static TheoryData<string> RefusedDays => DaysIn("Earlier/Refused");

    public void Dispose() => _scratch.Dispose();

    [Theory]
    [MemberData(nameof(Days))]
    public async Task AnEarlierVersionsDirectoryIsServedAndPassesTheCheck(string day)
    {
        string data = await UnpackAsync(Path.Combine("Earlier", day));
        (await Run.ToEndAsync("check", data)).Ok();
        await AssertServedAsync(data);
        (await Run.ToEndAsync("check", data)).Ok();
        await AssertServedAsync(data);
    }

    /// <summary>
    /// A node must reject a data directory of an unsupported format and leave it unchanged. If it mistook the files for corrupt
    /// ones, it would discard them one after the other.
    /// </summary>
    [Theory]
    [MemberData(nameof(RefusedDays))]
    public async Task ADirectoryOfAnotherFormatIsRejectedAndLeftUnchanged(string day)
    {
        string data = await UnpackAsync(Path.Combine("Earlier", "Refused", day));
        Dictionary<string, string> before = Contents(data);
        foreach (string[] command in new[] { new[] { "check", data }, ["serve", "--config", await ConfigAsync(data)] })
        {
            Run.Result rejected = await Run.ToEndAsync(command);
            Assert.NotEqual(0, rejected.Code);
            Assert.Matches(
                "was (created by a version of this program that uses the format|written by an incompatible prerelease)",
                rejected.Output + rejected.Error
            );
        }

        Assert.Equal(before, Contents(data));
    }

    private static TheoryData<string> DaysIn(string directory) =>
        [
            .. Directory
                .GetFiles(Path.Combine(AppContext.BaseDirectory, directory))
                .Select(path => Path.GetFileName(path).Split('.')[0]),
        ];

    private static Dictionary<string, string> Contents(string directory) =>
        Directory
            .GetFiles(directory, "*", SearchOption.AllDirectories)
            .ToDictionary(path => path, path => Convert.ToHexString(SHA256.HashData(File.ReadAllBytes(path))));

    private async Task<string> UnpackAsync(string day)
    {
        string data = _scratch.Path("data");
        Directory.CreateDirectory(data);
        await using FileStream file = File.OpenRead(Path.Combine(AppContext.BaseDirectory, day + ".tar.br"));
        await using var content = new BrotliStream(file, CompressionMode.Decompress);
        await TarFile.ExtractToDirectoryAsync(content, data, overwriteFiles: false);
        return data;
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

    private async Task AssertServedAsync(string data)
    {
        string address = $"http://127.0.0.1:{_port}";
        string config = await ConfigAsync(data);
        using Process node = Run.Start(environment: null, "serve", "--config", config, "--stop-with-input");
        Task<string> output = node.StandardOutput.ReadToEndAsync();
        await Run.UntilAsync("the node is ready", async () =>
        {
            Assert.False(node.HasExited, "the node exited");
            return (await Run.ToEndAsync("health", address)).Code == 0;
        });

        Assert.Equal(1, (await JobAsync("job", Ready)).GetProperty("payload").GetProperty("n").GetInt32());
        JsonElement holder = await JobAsync("enqueue", "kept", "null", "--unique-key", "one");
        Assert.Equal(WithKey, holder.GetProperty("id").GetString());
        node.StandardInput.Close();
        Assert.True(await Run.ExitAsync(node) == 0, await output);

        async Task<JsonElement> JobAsync(params string[] command) =>
            JsonDocument.Parse((await Run.ToEndAsync([.. command, "--server", address, "--json"])).Ok()).RootElement;
    }
}
