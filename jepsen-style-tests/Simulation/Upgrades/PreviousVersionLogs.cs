using RaftQueue.Primitives;

namespace RaftQueue.Simulation;

/// <summary>
/// Saves the logs that this release writes at a cluster version of the previous one, for compatibility/logs.sh. Each seed has a
/// run with faults, and two in which jobs compete for limits. A file holds one shard's entries.
/// </summary>
internal static class PreviousVersionLogs
{
    /// <summary>Returns the exit code, which is 1 if a run violated a property.</summary>
    public static int Save(string directory, byte version, ulong seeds, int workers)
    {
        Directory.CreateDirectory(directory);
        (ulong lastSeed, int exitCode) = (0, 0);
        List<Thread> threads = [.. Enumerable.Range(0, workers).Select(_ => new Thread(Work, CommandLine.StackBytes))];
        threads.ForEach(thread => thread.Start());
        threads.ForEach(thread => thread.Join());
        return exitCode;

        void Work()
        {
            for (ulong seed; (seed = Interlocked.Increment(ref lastSeed)) <= seeds; )
            {
                using SeedRun run = CaseOf(seed, version).Prepare();
                run.Run();
                Write(Path.Combine(directory, $"seed-{seed}"), run.Logs, version);
                foreach ((int index, WaitingCase waiting) in WaitingProperty.CasesOf(seed).Index())
                {
                    using var competing = new WaitingRun(waiting, version);
                    Write(Path.Combine(directory, $"waiting-{seed}-{index}"), competing.RecordLogs(run.Findings), version);
                }

                foreach (Finding finding in run.Findings.All)
                {
                    Console.WriteLine($"FAILED  seed {seed}: {finding.Message}");
                    exitCode = 1;
                }
            }
        }
    }

    /// <summary>Every other run has many clients on few queues, because rare commands need a race for one job.</summary>
    private static RunCase CaseOf(ulong seed, byte version)
    {
        SeedPlan plan = SeedPlan.Draw(new RandomStreams(seed)) with { MixesReleases = false };
        RunCase run =
            seed % 2 == 0
                ? RunCase.Draw(seed, plan)
                : RunCase.Draw(seed, plan with { Shards = 1, DurationMs = 12_000 }) with
                {
                    Workload = new(1, 12, 2, 20, 0),
                };
        // The schedule was drawn without upgrades, so the version rises only at the end.
        return run with { Plan = run.Plan with { MixesReleases = true, PreviousRelease = version } };
    }

    private static void Write(string prefix, IEnumerable<IReadOnlyList<ReadOnlyMemory<byte>>> logs, byte version)
    {
        foreach ((int shard, IReadOnlyList<ReadOnlyMemory<byte>> log) in logs.Index())
        {
            byte[] bytes = [.. log.TakeWhile(entry => !IsAbove(version, entry)).SelectMany(entry => entry.ToArray())];
            if (bytes.Length > 0)
                File.WriteAllBytes($"{prefix}-shard-{shard}", bytes);
        }
    }

    private static bool IsAbove(byte version, ReadOnlyMemory<byte> entry) =>
        EntryHeader.TryRead(entry.Span, out EntryHeader header) && header.ClusterVersion > version;
}
