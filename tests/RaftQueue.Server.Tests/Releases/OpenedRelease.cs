using System.Formats.Tar;
using System.IO.Compression;
using Microsoft.Extensions.Configuration;
using RaftQueue.Primitives;
using RaftQueue.Releases;
using RaftQueue.Runtime;
using RaftQueue.Server.Hosting;
using RaftQueue.Server.Tests.Support;
using RaftQueue.Storage;

namespace RaftQueue.Server.Tests.Releases;

/// <summary>
/// Three nodes of today's code on the saved data of a release. Their wall clock, which is the cluster time, is frozen at the
/// moment of the kill until a test advances it.
/// </summary>
internal sealed class OpenedRelease : IClock, IAsyncDisposable
{
    private readonly Scratch _scratch = new();
    private readonly SystemClock _system = new();
    private readonly int _port = Scratch.FreePorts(6);
    private readonly List<RaftQueueHost> _hosts = [];
    private readonly string _folder;
    private long _wallUnixMs;

    /// <param name="isRestored">Whether to restore the release's backup instead of using its directories.</param>
    public OpenedRelease(string release, bool isRestored)
    {
        _folder = Path.Combine(DataFolder, release);
        IsRestored = isRestored;
        Saved = SavedState.Read(Path.Combine(_folder, isRestored ? "backup.json.br" : "directories.json.br"));
        _wallUnixMs = Saved.KilledAtMs;
        Nodes = [.. Enumerable.Range(_port, 3).Select(port => new Api(port, () => WallUnixMs))];
    }

    public static string DataFolder { get; } = Path.Combine(SourceTree.Root, "tests/releases/data");

    public bool IsRestored { get; }

    public SavedState Saved { get; }

    /// <summary>The stages whose features the data contains.</summary>
    public string[] Stages => IsRestored ? ["checkpoint"] : ["checkpoint", "tail"];

    public Api[] Nodes { get; }

    public Api Api => Nodes[0];

    public string FaktoryAddress => _hosts[0].FaktoryAddress!;

    public long MonotonicMicroseconds => _system.MonotonicMicroseconds;

    public long WallUnixMs => Volatile.Read(ref _wallUnixMs);

    public void Advance(TimeSpan duration) => Interlocked.Add(ref _wallUnixMs, (long)duration.TotalMilliseconds);

    public async Task StartAsync()
    {
        if (!IsRestored)
            Unpack();
        for (int node = 1; node <= Nodes.Length; node++)
        {
            Dictionary<string, string?> settings = SavedState.Settings(node, _port, _scratch.Directory);
            settings["RaftQueue:Faktory"] = "127.0.0.1:0";
            settings["RaftQueue:DrainMs"] = "0";
            settings["Logging:LogLevel:Default"] = "Error";
            IConfiguration configuration = new ConfigurationBuilder().AddInMemoryCollection(settings).Build();
            ServerOptions options = SettingsReader.Read(configuration) with
            {
                TestClock = this,
                MembersMoved = true,
                HeartbeatMs = 200,
                ElectionTimeoutMs = 1000,
                WalSegmentBytes = 4 << 20,
            };
            if (IsRestored)
                Restore(options);
            _hosts.Add(await RaftQueueHost.StartAsync(options, configuration));
        }

        foreach (RaftQueueHost host in _hosts)
        {
            await Eventually.TrueAsync(() => host.Node.IsReady || host.Ended.IsCompleted);
            if (host.Ended.IsCompleted)
                Assert.Fail($"A node has stopped: {await host.Ended}");
        }
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_hosts.Select(host => host.StopAsync("the test is over")));
        _scratch.Dispose();
    }

    private BrotliStream Open(string name) => new(File.OpenRead(Path.Combine(_folder, name)), CompressionMode.Decompress);

    private void Restore(ServerOptions options)
    {
        var content = new MemoryStream();
        using (BrotliStream file = Open("backup.rq.br"))
            file.CopyTo(content);
        using var backup = new BackupFile(content, "backup.rq");
        BackupRestore.Run(backup, NodeStartup.ToNodeOptions(options), SystemDisk.Create(), this, new SystemRandomSource());
    }

    /// <summary>Writes sparse files, because the log's segments have 64 MiB each and consist mostly of zeros.</summary>
    private void Unpack()
    {
        using var archive = new TarReader(Open("directories.tar.br"));
        byte[] block = new byte[1 << 20];
        while (archive.GetNextEntry() is { } entry)
        {
            string path = _scratch.Path(entry.Name);
            Directory.CreateDirectory(Path.GetDirectoryName(path)!);
            using FileStream file = File.Create(path);
            file.SetLength(entry.Length);
            for (long offset = 0; offset < entry.Length; offset += block.Length)
            {
                Span<byte> content = block.AsSpan(0, (int)Math.Min(block.Length, entry.Length - offset));
                entry.DataStream!.ReadExactly(content);
                if (content.ContainsAnyExcept((byte)0))
                    RandomAccess.Write(file.SafeFileHandle, content, offset);
            }
        }
    }
}
