using System.Net.Sockets;
using RaftQueue.Gray;
using RaftQueue.Harness;

// Runs each row on a new cluster and prints the table. Started by run.sh, which sets up the network and counts the checks.
bool isShort = args.Contains("--short");
bool withEtcd = !isShort && !args.Contains("--no-etcd");
bool withTls = !args.Contains("--plain");
string[] names = [.. args[2..].Except(["--short", "--no-etcd", "--plain", "--only"])];
if (names.Except(Rows.All.Select(row => row.Name)).FirstOrDefault() is { } unknown)
{
    Console.Error.WriteLine($"'{unknown}' is not an option or one of {string.Join(", ", Rows.All.Select(row => row.Name))}.");
    return 2;
}

if (isShort && names.Length == 0)
    names = ["slow-disks", "slow-dns"];
if (withTls)
    PeerCertificates.Issue($"{args[0]}/bin/raftqueue", args[0], Network.Nodes.Select(Network.HostName));
MachineStalls.Start();
var network = new Network(args[1]);
NameServer.Start(Network.FirstNameServer);
NameServer.Start(Network.Harness);
List<string[]> table =
[
    ["Row", "Measure", "RaftQueue", "Target", "etcd", ""],
];
foreach (Row row in Rows.All.Where(row => names.Length == 0 || names.Contains(row.Name)))
{
    var result = new RowResult(row.Name, args[0], checksTargets: true, isShort);
    var etcd = new RowResult($"{row.Name}-etcd", args[0], checksTargets: false);
    Run(new QueueTrial(network, result, withTls), row.Run);
    if (withEtcd && row.Run is Action<Trial> portable)
        Run(new EtcdTrial(network, etcd), portable);
    table.AddRange(result.TableRows(etcd));
}

Console.WriteLine();
foreach (string[] cells in table)
    Console.WriteLine(string.Join("  ", cells.Select((cell, i) => cell.PadRight(table.Max(line => line[i].Length)))).TrimEnd());
return 0;

static void Run<T>(T trial, Action<T> row)
    where T : Trial
{
    Console.WriteLine($"== {trial.Result.Name}, at {DateTime.UtcNow:HH:mm:ss} UTC");
    try
    {
        using (trial)
        {
            trial.StartNodes();
            row(trial);
            trial.Finish();
        }
    }
    catch (Exception exception) when (exception is IOException or SocketException or TimeoutException)
    {
        trial.Result.Check($"the row runs to its end ({exception.Message})", false);
    }

    trial.Result.CleanUp();
}
