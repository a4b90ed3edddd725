using RaftQueue.Jobs.Tests.Model;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Primitives;
using RaftQueue.TestKit;

namespace RaftQueue.Jobs.Tests.Golden;

/// <summary>Writes the logs, hashes, checkpoints and command examples before the tests run, if <c>make golden</c> asks.</summary>
public sealed class GoldenGenerator
{
    public const string LogsName = "logs.br";
    public const string HashesName = "hashes.txt";
    public const string CommandsName = "commands.txt";

    private const int ModelRuns = 20;
    private const int ContentionRuns = 6;
    private const int DefaultsRuns = 8;
    private const int ScheduleRuns = 8;
    private const int UpgradedModelRuns = 2;
    private const int StepsPerModelRun = 250;

    public GoldenGenerator()
    {
        if (GoldenFiles.ToGenerate is { } files)
            Generate(files);
    }

    private static void Generate(GoldenFiles files)
    {
        byte version = files.Version;
        ClusterVersions.RequireSupported(version, ClusterVersions.Newest);
        files.WriteLines(CommandsName, CommandExamples.Lines(version));
        using var cluster = new RecordedCluster(version);
        int[] middle = [];
        ClusterWorkload.Run(cluster, atMiddle: () => middle = cluster.PadLogs(IntervalHashes.EntriesPerInterval));
        List<List<byte[]>> logs = [.. cluster.Logs];
        logs.AddRange(Enumerable.Range(0, ModelRuns).Select(seed => RecordModelRun(StepsOf(seed), version, version)));
        logs.AddRange(Enumerable.Range(0, DefaultsRuns).Select(seed => RecordModelRun(DefaultsStepsOf(seed), version, version)));
        logs.AddRange(Enumerable.Range(0, ScheduleRuns).Select(seed => RecordModelRun(ScheduleStepsOf(seed), version, version)));
        logs.AddRange(Enumerable.Range(0, ContentionRuns).Select(seed => RecordContention(seed, version)));
        if (version > ClusterVersions.Oldest)
        {
            byte previous = (byte)(version - 1);
            using var upgraded = new RecordedCluster(previous);
            ClusterWorkload.RunUpgrade(upgraded, version);
            logs.AddRange(upgraded.Logs);
            foreach (int seed in Enumerable.Range(ModelRuns, UpgradedModelRuns))
                logs.AddRange(
                    RecordModelRun(StepsOf(seed), previous, version),
                    RecordModelRun(DefaultsStepsOf(seed), previous, version),
                    RecordModelRun(ScheduleStepsOf(seed), previous, version)
                );
        }

        files.WriteCompressed(LogsName, [.. logs.SelectMany(log => log).SelectMany(entry => entry)]);
        files.WriteLines(HashesName, [IntervalHashes.Heading, .. logs.SelectMany(HashLines)]);
        for (int shard = 0; shard < GoldenFiles.Shards; shard++)
            files.WriteCompressed(GoldenFiles.CheckpointName(shard), CheckpointAfter(logs[shard][..middle[shard]]));
    }

    private static List<RawStep> DefaultsStepsOf(int seed) => DefaultsModelTests.StepsOf(seed, StepsPerModelRun);

    private static List<RawStep> ScheduleStepsOf(int seed) => ScheduleModelTests.StepsOf(seed, StepsPerModelRun);

    private static List<RawStep> StepsOf(int seed)
    {
        var choices = new Choices(seed);
        List<RawStep> steps = [];
        for (int i = 0; i < StepsPerModelRun; i++)
        {
            int laterMs = choices.OneIn(20) ? choices.Below(4000) : choices.Of(0, choices.Below(200));
            // The first step's seed selects the features of the run.
            int stepSeed = i == 0 ? seed : choices.Below(int.MaxValue);
            int verb = choices.OneIn(3) ? choices.Below(8) : choices.Below(ModelRun.FirstDefaultsVerb);
            steps.Add(new RawStep(verb, laterMs, choices.OneIn(4), stepSeed));
        }

        return steps;
    }

    /// <summary>Records a run of the model-based test, which is raised to another cluster version on the way.</summary>
    private static List<byte[]> RecordModelRun(List<RawStep> steps, byte firstVersion, byte lastVersion)
    {
        List<byte[]> log = [];
        ModelRun.Check(steps, localPages: 0, followerPages: 0, (index, timestampMs, commands) =>
        {
            byte introduced =
                index == 1 ? firstVersion
                : index == StepsPerModelRun / 3 && lastVersion > firstVersion ? lastVersion
                : ClusterVersions.None;
            log.Add(Entries.Build(index, timestampMs, commands, introduced));
            return log[^1];
        });
        return log;
    }

    private static List<byte[]> RecordContention(int seed, byte version)
    {
        List<byte[]> log = [];
        ModelRun.CheckContention(seed, (index, timestampMs, commands) =>
        {
            log.Add(Entries.Build(index, timestampMs, commands, index == 1 ? version : ClusterVersions.None));
            return log[^1];
        });
        return log;
    }

    private static IEnumerable<string> HashLines(List<byte[]> log, int number)
    {
        using var replay = new LogReplay(LogReplay.NewDisk(), LogReplay.HeaderOf(log[0]).Shard);
        foreach (byte[][] interval in log.Chunk(IntervalHashes.EntriesPerInterval))
            yield return IntervalHashes.Of(number, replay, interval).ToString();
    }

    private static byte[] CheckpointAfter(List<byte[]> entries)
    {
        FakeDisk disk = LogReplay.NewDisk();
        using var replay = new LogReplay(disk, LogReplay.HeaderOf(entries[0]).Shard);
        entries.ForEach(entry => replay.Apply(entry));
        replay.WriteCheckpoint();
        return disk.ReadAll(LogReplay.CheckpointPath);
    }
}
