using System.Net.Sockets;
using RaftQueue.FailoverTimes;
using RaftQueue.Harness;

// Measures failover in a real cluster and verifies that no confirmed job is lost.
// Usage: RaftQueue.FailoverTimes RAFTQUEUE DIRECTORY [--trials N] [--waiting N] [--port N]
string program = Path.GetFullPath(args[0]);
string directory = Path.GetFullPath(args[1]);
int trials = Option("--trials", 20);
int waiting = Option("--waiting", 1_000_000);
int port = Option("--port", 8610);
var verdict = new Verdict();
try
{
    if (trials > 0)
        RunTrials();
    if (waiting > 0)
        new Restarts(program, Path.Combine(directory, "waiting"), port, waiting, verdict).Run();
}
catch (Exception exception) when (exception is IOException or SocketException)
{
    verdict.Check(exception.Message, false);
}

Console.WriteLine($"{verdict.Passed} passed, {verdict.Failed} failed");
return verdict.Failed == 0 && verdict.Passed > 0 ? 0 : 1;

void RunTrials()
{
    using var cluster = new Cluster(program, Path.Combine(directory, "trials"), port);
    Console.WriteLine(
        $"new cluster, from starting three processes until all are ready: {cluster.Start().TotalMilliseconds:0} ms"
    );
    var run = new Trials(cluster, verdict, "failover");
    run.Run("kill -9 of the leader", Signals.Kill, trials);
    run.Run("SIGTERM of the leader", Signals.Terminate, trials);
    run.Run("SIGSTOP of the leader, as when its machine hangs or its cable is cut", Signals.Stop, trials);
    List<string> leased = Jobs.LeaseAll(cluster.WaitUntilCaughtUp(), "failover");
    var distinct = new HashSet<string>(leased, StringComparer.Ordinal);
    int missing = run.Confirmed.Count(job => !distinct.Contains(job));
    Console.WriteLine($"confirmed {run.Confirmed.Count:N0} jobs, delivered {leased.Count:N0}, missing {missing:N0}");
    verdict.Check("no confirmed job is missing", missing == 0);
    verdict.Check("no job was delivered twice", distinct.Count == leased.Count);
}

int Option(string name, int fallback) => Array.IndexOf(args, name) is var at and >= 0 ? int.Parse(args[at + 1]) : fallback;
