// Fills a release's cluster, kills it, and saves its data. tests/scripts/save-fixtures.sh runs it.
using RaftQueue.Releases;
using RaftQueue.Releases.Features;
using RaftQueue.TestKit.Nodes;

if (args is not [string program, string sources, string destination])
    throw new ArgumentException("Usage: RaftQueue.ReleaseGenerator EXECUTABLE SOURCE-DIRECTORY DESTINATION", nameof(args));

using var scratch = new Scratch();
using var workers = new Workers(sources);
using var cluster = new ReleasedCluster(program, scratch.Directory);
cluster.WaitUntilReady();
var recording = new Recording(cluster.SecondApi, cluster.Api);

Fill("checkpoint");
SavedState atBackup = recording.Capture();
byte[] backup = cluster.Api.Download("/v1/cluster/backup");
long[] checkpoints = cluster.WaitForCheckpoints();

cluster.TransferLeadership();
Fill("tail");
SavedState atKill = recording.Capture() with { Hashes = cluster.ReadHashes() };
if (!checkpoints.SequenceEqual(cluster.WaitForCheckpoints()))
    throw new InvalidOperationException("A later checkpoint has replaced the tail of the log.");
long killedAtMs = cluster.Kill();

var files = new SavedFiles([sources, Path.GetDirectoryName(program)!, Path.GetTempPath(), $"{Environment.MachineName}-"]);
files.AddDirectory("directories.tar.br", scratch.Directory);
files.Add("directories.json.br", (atKill with { KilledAtMs = killedAtMs }).ToJson());
files.Add("backup.rq.br", backup);
files.Add("backup.json.br", (atBackup with { KilledAtMs = killedAtMs }).ToJson());
files.WriteTo(destination);

void Fill(string name)
{
    var stage = new Stage(name, recording, cluster.Api);
    Console.WriteLine($"Filling the {name} at cluster version {stage.Version}.");
    StepFeatures.Fill(stage, workers);
    JobFeatures.Fill(stage);
    OrderFeatures.Fill(stage);
    FlowFeatures.Fill(stage);
    OperatorFeatures.Fill(stage);
    SettingFeatures.Fill(stage);
    ProtocolFeatures.Fill(stage, cluster.FaktoryPort);
    if (stage.Version < 5)
        return;
    SafeOrderFeatures.Fill(stage);
    SafeJobFeatures.Fill(stage);
    SafeSettingFeatures.Fill(stage);
}
