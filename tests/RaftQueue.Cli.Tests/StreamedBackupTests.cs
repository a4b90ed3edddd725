using System.Net;
using System.Net.Sockets;
using System.Text;

namespace RaftQueue.Cli.Tests;

/// <summary>Tests <c>raftqueue backup -</c> with a real node's backup, which a fake server can damage or interrupt.</summary>
[Trait("Category", "Long")]
public sealed class StreamedBackupTests(SecuredNode node) : IClassFixture<SecuredNode>, IAsyncLifetime
{
    private readonly Scratch _scratch = new();
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private byte[] _backup = [];

    private string Output => _scratch.Path("output");

    private string FakeServer => $"--server http://{_listener.LocalEndpoint}";

    public async Task InitializeAsync()
    {
        _listener.Start();
        // The payload makes the backup larger than the buffer of a pipe.
        (await ShellAsync("printf '\"%0200000d\"\\n' 0 | raftqueue enqueue mail - && raftqueue backup whole.rq")).Ok();
        _backup = await File.ReadAllBytesAsync(_scratch.Path("whole.rq"));
    }

    public Task DisposeAsync()
    {
        _listener.Dispose();
        _scratch.Dispose();
        return Task.CompletedTask;
    }

    [Fact]
    public async Task APipeReceivesOnlyTheBackup()
    {
        Run.Result result = await ShellAsync("raftqueue backup - | tee output | raftqueue check -");

        Assert.EndsWith("result: ok", result.Ok(), StringComparison.Ordinal);
        Assert.StartsWith($"wrote {new FileInfo(Output).Length} bytes, as of ", result.Error, StringComparison.Ordinal);
        Assert.False(File.Exists(_scratch.Path("-")));
    }

    [Fact]
    public async Task ARejectedRequestIsRetriedAndTheOutputSharesAFileWithOtherCommands()
    {
        Task<Run.Result> backup = ShellAsync($"{{ echo a; raftqueue backup - {FakeServer}; echo b; }} >output");
        await RespondAsync("503 Service Unavailable", 2, "{}"u8.ToArray());
        await RespondAsync("200 OK", _backup.Length, _backup);

        (await backup).Ok();
        byte[] output = await File.ReadAllBytesAsync(Output);
        Assert.Equal([.. "a\n"u8, .. _backup, .. "b\n"u8], output);
    }

    [Theory]
    [InlineData("interrupted", "The download from")]
    [InlineData("truncated", "is incomplete")]
    [InlineData("corrupted", "is corrupt")]
    [InlineData("extended", "is corrupt")]
    public async Task AFaultyDownloadFailsAndItsOutputCannotBeRestored(string fault, string message)
    {
        int half = _backup.Length / 2;
        byte[] body = fault switch
        {
            "corrupted" => [.. _backup[..half], (byte)~_backup[half], .. _backup[(half + 1)..]],
            "extended" => [.. _backup, 0],
            _ => _backup[..half],
        };
        Task<Run.Result> backup = ShellAsync($"raftqueue backup - {FakeServer} | cat >output");
        await RespondAsync("200 OK", fault == "interrupted" ? _backup.Length : body.Length, body);

        AssertFails(1, message, await backup);
        Assert.False(_listener.Pending());
        Assert.Equal(1, (await ShellAsync("raftqueue check - <output")).Code);
        AssertFails(1, "'output' is ", await RestoreAsync("output"));
    }

    [Theory]
    [InlineData("raftqueue backup - | head -c 10 >/dev/null", 1, "Broken pipe")]
    [InlineData("raftqueue backup - >/dev/full", 1, "No space left")]
    [InlineData("raftqueue backup - --token wrong", 1, "unauthorized")]
    [InlineData("script -qec 'raftqueue backup -' /dev/null >&2", 2, "terminal")]
    [InlineData("raftqueue backup - --json", 2, "--json cannot be used")]
    [InlineData("raftqueue backup --from . -", 2, "--from cannot write")]
    public async Task AFailureIsReportedOnStandardError(string command, int code, string message) =>
        AssertFails(code, message, await ShellAsync(command));

    [Fact]
    public async Task ARestoreFromAPipeAsksForAFile() =>
        AssertFails(1, "Save the backup to a file", await RestoreAsync("<(cat whole.rq)"));

    private static void AssertFails(int code, string message, Run.Result result)
    {
        Assert.Contains(message, result.Error, StringComparison.Ordinal);
        Assert.Equal((code, ""), (result.Code, result.Output));
    }

    private Task<Run.Result> RestoreAsync(string file) =>
        ShellAsync($"raftqueue restore {file} --config {UsageTests.Config(_scratch, "restored", Scratch.FreePorts(2))}");

    private Task<Run.Result> ShellAsync(string script) =>
        Run.ShellAsync(
            new Dictionary<string, string>
            {
                ["RAFTQUEUE_SERVER"] = $"{node.Address}",
                ["RAFTQUEUE_CA"] = node.Authority,
                ["RAFTQUEUE_TOKEN"] = SecuredNode.Token,
            },
            $"set -o pipefail; cd {_scratch.Directory}; {script}"
        );

    private async Task RespondAsync(string status, int contentLength, byte[] body)
    {
        using TcpClient client = await _listener.AcceptTcpClientAsync().WaitAsync(Run.DefaultTimeout);
        NetworkStream stream = client.GetStream();
        using var request = new StreamReader(stream);
        while (await request.ReadLineAsync() is { Length: > 0 })
        {
            // Closing a connection with unread headers would reset it.
        }

        string head = $"HTTP/1.1 {status}\r\nContent-Length: {contentLength}\r\nConnection: close\r\n\r\n";
        await stream.WriteAsync((byte[])[.. Encoding.ASCII.GetBytes(head), .. body]);
    }
}
