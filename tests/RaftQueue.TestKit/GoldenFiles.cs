using System.Globalization;
using System.IO.Compression;
using System.Text;
using RaftQueue.Primitives;

namespace RaftQueue.TestKit;

/// <summary>The golden files of one cluster version, in tests/golden. They are described in tests/README.md.</summary>
public sealed record GoldenFiles(byte Version)
{
    /// <summary>The bytes of this cluster version and of older ones never change. Each release freezes its version.</summary>
    public const byte LastFrozenVersion = 5;

    /// <summary>The number of shards in the stored checkpoints and the backup.</summary>
    public const int Shards = 2;

    private const int OpenVersion = LastFrozenVersion + 1;

    /// <summary>The versions to test: all supported ones, or only the one that is being generated.</summary>
    public static IEnumerable<object[]> Versions =>
        Enumerable
            .Range(ClusterVersions.Oldest, ClusterVersions.Newest - ClusterVersions.Oldest + 1)
            .Where(version => ToGenerate is null || ToGenerate.Version == version)
            .Select(version => new object[] { (byte)version });

    /// <summary>The files that <c>make golden</c> asked to generate, or null in an ordinary test run.</summary>
    public static GoldenFiles? ToGenerate =>
        Environment.GetEnvironmentVariable("RAFTQUEUE_GOLDEN_VERSION") is { Length: > 0 } version
            ? new GoldenFiles(byte.Parse(version, CultureInfo.InvariantCulture))
            : null;

    private bool IsFrozen => Version <= LastFrozenVersion;

    private string Advice =>
        IsFrozen
            ? $"""
                Cluster version {Version} is frozen: released nodes compute these bytes, so they must not change.
                Keep the old behavior for it, and put the new behavior behind a property of VersionGates.{AddingAdvice}
                Then run `make golden VERSION={OpenVersion}`. See "Changing what is stored" in docs/internals/development.md.
                """
            : $"""
                Cluster version {Version} is still open. If the change is intended, keep the behavior of any earlier version,
                make the golden workload use it, and run `make golden VERSION={Version}`.
                See "Changing what is stored" in docs/internals/development.md.
                """;

    private static string AddingAdvice =>
        ClusterVersions.Newest >= OpenVersion
            ? ""
            : "\nThat version does not exist yet. To add it, increment ClusterVersions.Newest,"
                + "\nand list new commands in VersionGates.HasCommand.";

    public static string CheckpointName(int shard) => $"checkpoint-{shard}.br";

    /// <summary>Returns the exception that reports a difference from these files and explains how to proceed.</summary>
    public Exception Mismatch(string difference, Exception? cause = null) =>
        new InvalidOperationException($"Golden files of cluster version {Version}: {difference}\n\n{Advice}", cause);

    /// <summary>Runs code that uses these files, and reports any exception as a <see cref="Mismatch"/>.</summary>
    public T Run<T>(string failure, Func<T> action)
    {
        ArgumentNullException.ThrowIfNull(action);
        try
        {
            return action();
        }
        catch (Exception exception)
        {
            throw Mismatch(failure, exception);
        }
    }

    public string[] ReadLines(string name) => File.ReadAllLines(ExistingPathOf(name));

    public byte[] ReadCompressed(string name)
    {
        using var input = new BrotliStream(File.OpenRead(ExistingPathOf(name)), CompressionMode.Decompress);
        using var content = new MemoryStream();
        input.CopyTo(content);
        return content.ToArray();
    }

    /// <summary>Writes a stored file to a disk, replacing any file at that path.</summary>
    public void CopyTo(string name, IDisk disk, string path)
    {
        ArgumentNullException.ThrowIfNull(disk);
        using IDiskFile file = disk.Open(path, create: true);
        file.SetLength(0);
        file.WriteAt(0, ReadCompressed(name));
        file.DataSync();
    }

    public void WriteLines(string name, IEnumerable<string> lines) =>
        Write(name, Encoding.UTF8.GetBytes(string.Concat(lines.Select(line => line + "\n"))));

    public void WriteCompressed(string name, ReadOnlySpan<byte> content)
    {
        byte[] compressed = new byte[BrotliEncoder.GetMaxCompressedLength(content.Length)];
        bool fits = BrotliEncoder.TryCompress(content, compressed, out int length, quality: 10, window: 24);
        Invariant.That(fits, "the buffer has the maximum compressed length");
        Write(name, compressed.AsSpan(0, length));
    }

    private void Write(string name, ReadOnlySpan<byte> content)
    {
        string path = PathOf(name);
        if (IsFrozen && File.Exists(path))
            throw Mismatch($"refusing to overwrite {name}.");
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        File.WriteAllBytes(path, content);
    }

    private string ExistingPathOf(string name) =>
        File.Exists(PathOf(name))
            ? PathOf(name)
            : throw new FileNotFoundException(
                $"Cluster version {Version} is supported, but tests/golden/v{Version}/{name} is missing. "
                    + (IsFrozen ? "Restore it from Git." : $"Run `make golden VERSION={Version}`.")
            );

    private string PathOf(string name)
    {
        var root = new DirectoryInfo(AppContext.BaseDirectory);
        while (!File.Exists(Path.Combine(root.FullName, "RaftQueue.sln")))
            root = root.Parent ?? throw new InvalidOperationException($"No RaftQueue.sln above {AppContext.BaseDirectory}.");
        return Path.Combine(root.FullName, "tests", "golden", $"v{Version}", name);
    }
}
