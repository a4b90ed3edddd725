using System.Diagnostics;
using System.Text;

namespace RaftQueue.Harness;

/// <summary>
/// One node as a process of its own. It sees the end of its standard input when this program ends, however that happens, and stops.
/// </summary>
/// <param name="program">The built command.</param>
/// <param name="directory">For data, settings and logs of all nodes.</param>
/// <param name="id">Its number, from 1.</param>
/// <param name="places">Of all nodes, in the order of their ids.</param>
/// <param name="settings">More settings, JSON properties each ended by a comma.</param>
internal class ProcessNode(string program, string directory, int id, IReadOnlyList<NodePlace> places, string settings)
    : ClusterNode(id, new Uri(places[id - 1].Http))
{
    private Process? _process;

    public override NodePlace Place => places[Id - 1];

    public override string DataDirectory => Path.Combine(directory, $"node{Id}");

    public override string LogFile => Path.Combine(directory, $"node{Id}.log");

    public override int ProcessId => _process!.Id;

    public override bool IsRunning => _process is { HasExited: false };

    public override void Start()
    {
        // The shell only opens the log; exec makes the node the process that is signalled.
        var start = new ProcessStartInfo("/bin/sh") { RedirectStandardInput = true, UseShellExecute = false };
        string inside = Place.NetworkNamespace is { } file ? $"nsenter --net={file} " : "";
        string command = $"exec {inside}\"$@\" >>\"$0\" 2>&1";
        foreach (string argument in (string[])["-c", command, LogFile, .. Command()]) start.ArgumentList.Add(argument);
        _process?.Dispose();
        _process = Process.Start(start)!;
    }

    public override void Send(int signal) => Signals.Send(ProcessId, signal);

    public override int WaitForEnd()
    {
        if (!_process!.WaitForExit(TimeSpan.FromSeconds(30))) throw new IOException($"Node {Id} did not end within 30 s.");
        return _process.ExitCode;
    }

    public override void Dispose()
    {
        if (_process is null) return;
        if (!_process.HasExited) _process.Kill();
        _process.WaitForExit();
        _process.Dispose();
    }

    /// <summary>The program and its arguments.</summary>
    protected virtual IReadOnlyList<string> Command()
    {
        string config = Path.Combine(directory, $"node{Id}.json");
        if (!File.Exists(config)) File.WriteAllText(config, Config());
        return [program, "serve", "--config", config, "--stop-with-input"];
    }

    private string Config()
    {
        IEnumerable<string> members = places.Select((place, index) =>
            $$"""{ "Id": {{index + 1}}, "Peer": "{{place.Peer}}", "Http": "{{place.Http}}" }""");
        var text = new StringBuilder();
        text.AppendLine($$"""{ "RaftQueue": { "ClusterId": "processes", {{settings}} "NodeId": {{Id}}, "DataDirectory": "{{DataDirectory}}",""");
        text.AppendLine($$"""  "Http": "{{Place.Http}}", "Peer": "{{Place.Peer}}", "ClusterSecret": "of these processes alone",""");
        text.AppendLine($$"""  "Members": [ {{string.Join(", ", members)}} ] } }""");
        return text.ToString();
    }
}
