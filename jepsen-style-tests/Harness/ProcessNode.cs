using System.Diagnostics;
using System.Text;

namespace RaftQueue.Harness;

/// <summary>
/// A node that runs as a separate process. It stops when its standard input closes, which happens however this program exits.
/// </summary>
/// <param name="program">The path of the built executable.</param>
/// <param name="directory">The directory for the data, settings and logs of all nodes.</param>
/// <param name="id">The node id, starting at 1.</param>
/// <param name="endpoints">The addresses of all nodes, ordered by id.</param>
/// <param name="settings">Additional settings, as JSON properties that each end with a comma.</param>
internal class ProcessNode(string program, string directory, int id, IReadOnlyList<NodeEndpoints> endpoints, string settings)
    : ClusterNode(id, new Uri(endpoints[id - 1].Http))
{
    private Process? _process;

    public override NodeEndpoints Endpoints => endpoints[Id - 1];

    public override string DataDirectory => Path.Combine(directory, $"node{Id}");

    public override string LogFile => Path.Combine(directory, $"node{Id}.log");

    public override int ProcessId => _process!.Id;

    public override bool IsRunning => _process is { HasExited: false };

    public override void Start()
    {
        // The shell only opens the log file. Because of exec, signals go directly to the node.
        var start = new ProcessStartInfo("/bin/sh") { RedirectStandardInput = true, UseShellExecute = false };
        string inside = Endpoints.NetworkNamespace is { } file ? $"nsenter --net={file} " : "";
        string command = $"exec {inside}\"$@\" >>\"$0\" 2>&1";
        foreach (string argument in (string[])["-c", command, LogFile, .. Command()])
            start.ArgumentList.Add(argument);
        _process?.Dispose();
        _process = Process.Start(start)!;
    }

    public override void Send(int signal) => Signals.Send(ProcessId, signal);

    public override int WaitForExit()
    {
        if (!_process!.WaitForExit(TimeSpan.FromSeconds(30)))
            throw new IOException($"Node {Id} did not exit within 30 s.");
        return _process.ExitCode;
    }

    public override void Dispose()
    {
        if (_process is null)
            return;
        if (!_process.HasExited)
            _process.Kill();
        _process.WaitForExit();
        _process.Dispose();
    }

    protected virtual IReadOnlyList<string> Command()
    {
        string config = Path.Combine(directory, $"node{Id}.json");
        if (!File.Exists(config))
            File.WriteAllText(config, Config());
        return [program, "serve", "--config", config, "--stop-with-input"];
    }

    private string Config()
    {
        IEnumerable<string> members = endpoints.Select(
            (endpoint, index) => $$"""{ "Id": {{index + 1}}, "Peer": "{{endpoint.Peer}}", "Http": "{{endpoint.Http}}" }"""
        );
        var text = new StringBuilder();
        text.AppendLine(
            $$"""{ "RaftQueue": { "ClusterId": "processes", {{settings}} "NodeId": {{Id}}, "DataDirectory": "{{DataDirectory}}","""
        );
        text.AppendLine(
            $$"""  "Http": "{{Endpoints.Http}}", "Peer": "{{Endpoints.Peer}}", "ClusterSecret": "of these processes alone","""
        );
        text.AppendLine($$"""  "Members": [ {{string.Join(", ", members)}} ] } }""");
        return text.ToString();
    }
}
