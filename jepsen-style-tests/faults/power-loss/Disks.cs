using System.Diagnostics;
using System.Text.Json;
using RaftQueue.Harness;

namespace RaftQueue.PowerLoss;

/// <summary>One file system for each node, on a loop device over a disk that disks.py emulates.</summary>
internal sealed class Disks : IDisposable
{
    private readonly string _directory;
    private readonly Plan _plan;
    private readonly Process _server;
    private readonly Stack<string> _mounted = [];

    public Disks(string directory, Plan plan)
    {
        (_directory, _plan) = (directory, plan);
        Directory.CreateDirectory(Images);
        string script = Path.Combine(AppContext.BaseDirectory, "disks.py");
        string[] arguments = [script, Images, $"{plan.Nodes}", $"{plan.FileSystem.SectorBytes}", $"{plan.Seed}"];
        _server = Process.Start(
            new ProcessStartInfo("/usr/bin/python3", arguments)
            {
                UseShellExecute = false,
                RedirectStandardInput = true,
                RedirectStandardOutput = true,
            }
        )!;
        Call("is_on"); // responds once the images exist
    }

    public bool HasPower => Call("is_on").GetBoolean();

    private string Images => Path.Combine(_directory, "images");

    public static string MountPoint(string directory, int node) => Path.Combine(directory, $"disk{node}");

    public void FormatAndMount()
    {
        for (int node = 1; node <= _plan.Nodes; node++)
            Tool.Run($"mkfs.{_plan.FileSystem.Type}", [.. _plan.FileSystem.FormatOptions.Split(' '), $"{Images}/{node}"]);
        WriteBack();
        Mount();
    }

    /// <summary>Makes the cached writes durable, as a disk eventually does without a flush.</summary>
    public void WriteBack() => Call("write_back");

    /// <summary>Schedules a cut that kills the nodes. Flushes count once a write contains <paramref name="marker"/>.</summary>
    public void Arm(Cluster cluster, Cut cut, string marker) =>
        Call("arm", cluster.All.Select(node => node.ProcessId), cut.Node, cut.Flush, marker);

    /// <summary>Discards the kernel's caches and mounts what survived the cut. Returns the bytes that the disks lost.</summary>
    public long RestorePower(Cut cut)
    {
        Unmount();
        long lostBytes = Call("restore", cut.KeepPercent, cut.Tears).GetInt64();
        Mount();
        return lostBytes;
    }

    public void Dispose()
    {
        using (_server)
        using (_server.StandardInput) // closing it stops the server
        {
            Unmount();
            Tool.Run("umount", [Images]);
        }
    }

    private void Mount()
    {
        for (int node = 1; node <= _plan.Nodes; node++)
        {
            // The kernel frees a loop device that mount has created as soon as the file system is unmounted.
            string path = Directory.CreateDirectory(MountPoint(_directory, node)).FullName;
            Tool.Run(
                "mount",
                ["-t", _plan.FileSystem.Type, "-o", $"loop,{_plan.FileSystem.MountOptions}", $"{Images}/{node}", path]
            );
            _mounted.Push(path);
        }
    }

    private void Unmount()
    {
        while (_mounted.TryPop(out string? path))
            Tool.Run("umount", [path]);
        Wait.Until("the loop devices are released", () => !Call("is_in_use").GetBoolean());
    }

    private JsonElement Call(params object[] command)
    {
        _server.StandardInput.WriteLine(JsonSerializer.Serialize(command));
        return JsonElement.Parse(_server.StandardOutput.ReadLine() ?? throw new IOException("disks.py has exited."));
    }
}
