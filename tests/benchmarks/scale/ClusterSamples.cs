using System.Globalization;
using RaftQueue.Harness;

namespace RaftQueue.Scale;

/// <summary>
/// Appends each node's <c>GET /v1/cluster</c> response to a file once per second, with a timestamp, on a background thread.
/// </summary>
internal sealed class ClusterSamples : IDisposable
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    private readonly Cluster _cluster;
    private readonly string _directory;
    private readonly ManualResetEventSlim _stop = new();
    private readonly Thread _thread;

    /// <summary>Starts sampling.</summary>
    /// <param name="cluster">The cluster to sample. Nodes that are not running are skipped.</param>
    /// <param name="directory">The directory for <c>cluster1.jsonl</c> and the other files.</param>
    public ClusterSamples(Cluster cluster, string directory)
    {
        _cluster = cluster;
        _directory = directory;
        _thread = new Thread(Run);
        _thread.Start();
    }

    public void Dispose()
    {
        _stop.Set();
        _thread.Join();
        _stop.Dispose();
    }

    private void Run()
    {
        StreamWriter[] files =
        [
            .. _cluster.All.Select(node => new StreamWriter(Path.Combine(_directory, $"cluster{node.Id}.jsonl"))),
        ];
        while (!_stop.Wait(PollInterval))
        {
            for (int i = 0; i < files.Length; i++)
            {
                if (_cluster.All[i].TryGet("/v1/cluster", out byte[] body))
                    Append(files[i], body);
            }
        }

        foreach (StreamWriter file in files)
            file.Dispose();
    }

    private static void Append(StreamWriter file, byte[] body)
    {
        file.Write("{\"at\":\"");
        file.Write(DateTimeOffset.UtcNow.ToString("O", CultureInfo.InvariantCulture));
        file.Write("\",\"cluster\":");
        file.Write(System.Text.Encoding.UTF8.GetString(body).ReplaceLineEndings(""));
        file.WriteLine('}');
        file.Flush();
    }
}
