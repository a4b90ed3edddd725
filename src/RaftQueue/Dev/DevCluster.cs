using RaftQueue.Commands;
using RaftQueue.Server.Hosting;

namespace RaftQueue.Dev;

/// <summary>
/// Starts the nodes of a local cluster, reports their exits, and stops them. Unless restarts are requested, a node that dies is
/// not restarted, so that an experiment with kill -9 has a visible effect.
/// </summary>
internal sealed class DevCluster(DevFiles files, bool restart)
{
    private static readonly TimeSpan RestartAfter = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan ReadyPoll = TimeSpan.FromMilliseconds(100);

    private readonly Lock _lock = new();
    private readonly Dictionary<int, NodeProcess> _running = [];
    private int _badExits;

    /// <summary>
    /// Runs until <paramref name="stop"/> is cancelled or all nodes have exited. <paramref name="abort"/> kills the nodes that
    /// have not stopped yet.
    /// </summary>
    public async Task<int> RunAsync(CancellationToken stop, CancellationToken abort)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(stop);
        Task[] nodes = [.. Enumerable.Range(1, files.Nodes).Select(node => SuperviseAsync(node, stop))];
        foreach (int node in Enumerable.Range(1, files.Nodes))
            Print(
                $"node {node}  "
                    + $"{files.Http(node)}{(files.Faktory(node) is { } faktory ? $"  Faktory tcp://{faktory}" : "")}  log "
                    + $"{files.LogFile(node)}"
            );
        Print("Waiting until the nodes are ready. Press Ctrl-C to stop all nodes.");
        Task announcing = AnnounceAsync(ended.Token);
        Task allEnded = Task.WhenAll(nodes);
        await Task.WhenAny(allEnded, Task.Delay(Timeout.InfiniteTimeSpan, stop));
        bool stopRequested = stop.IsCancellationRequested;
        await ended.CancelAsync();
        await announcing;
        if (stopRequested)
            await StopAsync(allEnded, abort);
        await allEnded;
        if (!stopRequested)
            Print("all nodes have exited");
        return stopRequested && _badExits == 0 ? ExitCode.Success : ExitCode.Failed;
    }

    private async Task SuperviseAsync(int node, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            using NodeProcess process = NodeProcess.Start(files, node);
            lock (_lock)
                _running[node] = process;
            Print($"node {node}  process {process.ProcessId}");
            if (stop.IsCancellationRequested)
                process.RequestStop();
            int code = await process.WaitForExitAsync();
            lock (_lock)
                _running.Remove(node);
            if (code != ExitCode.Success || !stop.IsCancellationRequested)
                Report(process, code);

            // Exit code 2 means an invalid setting or a rejected data directory, so a restart would fail the same way. A node
            // that was removed from the cluster cannot be restarted either.
            if (!restart || code is ExitCode.UsageError || IsRemoved(process))
                return;
            await Task.Delay(RestartAfter, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private static bool IsRemoved(NodeProcess process) =>
        process.Tail.Any(line => line.Contains(RaftQueueServer.RemovedReason, StringComparison.Ordinal));

    private void Report(NodeProcess process, int code)
    {
        string signal = code > 128 ? $" (signal {code - 128})" : "";
        Print($"node {process.Node}  process {process.ProcessId} exited with code {code}{signal}");
        if ((code > 128 || code == ExitCode.Success) && !restart && !IsRemoved(process))
            Print(
                $"node {process.Node}  to restart it, run: {Environment.ProcessPath} serve "
                    + $"{string.Join(' ', files.ServeArguments(process.Node))}   (dev --restart does this automatically)"
            );
        if (code is ExitCode.Failed or ExitCode.UsageError or 134)
        {
            foreach (string line in process.Tail.TakeLast(5))
                Print($"node {process.Node}  | {line}");
        }

        if (code != ExitCode.Success && (code <= 128 || code == 134))
            Interlocked.Increment(ref _badExits);
    }

    private async Task StopAsync(Task allEnded, CancellationToken abort)
    {
        Print("stopping");
        lock (_lock)
        {
            foreach (NodeProcess process in _running.Values)
                process.RequestStop();
        }

        await Task.WhenAny(allEnded, Task.Delay(StopTimeout, abort));
        lock (_lock)
        {
            foreach (NodeProcess process in _running.Values)
            {
                Print($"node {process.Node}  did not stop in time; killing it");
                process.Kill();
            }
        }
    }

    /// <summary>Prints a message when all nodes are ready, which implies that the cluster has a leader.</summary>
    private async Task AnnounceAsync(CancellationToken ended)
    {
        using HttpClient http = HealthCommand.Connect();
        for (int node = 1; node <= files.Nodes; node++)
        {
            while (!(await HealthCommand.ProbeAsync(http, files.Http(node))).IsReady)
            {
                await Task.Delay(ReadyPoll, ended).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                if (ended.IsCancellationRequested)
                    return;
            }
        }

        Print(files.Nodes == 1 ? "1 node ready" : $"{files.Nodes} nodes ready");
        Print($"dashboard  {files.Http(1)}");
        if (ClientSettings.DefaultServers.StartsWith(files.Http(1).ToString().TrimEnd('/'), StringComparison.Ordinal))
            return;

        // The cluster uses non-default ports, so print how to select it. Otherwise other `raftqueue` commands would connect to a
        // different local cluster or to none.
        string servers = string.Join(
            ',',
            Enumerable.Range(1, files.Nodes).Select(node => files.Http(node).ToString().TrimEnd('/'))
        );
        Print($"to use this cluster from other terminals:  export RAFTQUEUE_SERVER={servers}");
    }

    private static void Print(string line)
    {
        lock (Console.Out)
            Console.Out.WriteLine(line);
    }
}
