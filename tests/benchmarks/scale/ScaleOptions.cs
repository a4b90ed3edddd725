using System.CommandLine;

namespace RaftQueue.Scale;

/// <summary>The command-line options of a scale run.</summary>
internal sealed class ScaleOptions(ParseResult result)
{
    public string Program => result.GetRequiredValue<FileInfo>("raftqueue").FullName;

    public string Directory => result.GetRequiredValue<DirectoryInfo>("directory").FullName;

    /// <summary>Gets the number of scheduled jobs in the large cluster.</summary>
    public long Jobs => result.GetValue<long?>("--jobs") ?? (Earlier is null ? 1_000_000 : 3_000_000);

    /// <summary>Gets the number of scheduled jobs in the small baseline cluster.</summary>
    public long FewJobs => Math.Min(Jobs, result.GetValue<long?>("--few") ?? 100_000);

    /// <summary>Gets whether only the latency of enqueues during a purge is measured.</summary>
    public bool PurgeOnly => result.GetValue<bool>("--purge");

    /// <summary>Gets whether only the latency of enqueues during a search is measured.</summary>
    public bool SearchOnly => result.GetValue<bool>("--search");

    /// <summary>Gets whether only a restart and a replacement under load are measured.</summary>
    public bool RecoveryOnly => result.GetValue<bool>("--recovery");

    /// <summary>Gets whether only a <see cref="ScheduleComparison"/> runs, with schedules in place of jobs.</summary>
    public bool SchedulesOnly => result.GetValue<bool>("--schedules");

    /// <summary>Gets the executable of an earlier build, if only a <see cref="DiskComparison"/> runs.</summary>
    public string? Earlier => result.GetValue<FileInfo?>("--earlier")?.FullName;

    /// <summary>Gets the executable of an earlier build, if only a <see cref="ListComparison"/> runs.</summary>
    public string? Lists => result.GetValue<FileInfo?>("--lists")?.FullName;

    /// <summary>Gets each node's budget. A comparison has as much for each job as 20 million jobs have by default.</summary>
    public long BudgetMiB =>
        result.GetValue<long?>("--budget")
        ?? (
            PurgeOnly ? 16
            : Earlier is null ? 1024
            : Jobs * 1024 / 20_000_000
        );

    public long? MemoryLimitMiB => result.GetValue<long?>("--memory-limit");

    /// <summary>Gets the reads per second of each node's emulated network disk, or null for the machine's own disk.</summary>
    public long? Iops => result.GetValue<long?>("--iops");

    /// <summary>Gets the target rate, in jobs per second, at which the benchmark leases and reschedules jobs.</summary>
    public long Rate => result.GetValue<long?>("--rate") ?? 10_000;

    public long Seconds => result.GetValue<long?>("--seconds") ?? 60;

    /// <summary>Gets the number of jobs that become due at the same time.</summary>
    public long SameSecond => result.GetValue<long?>("--same-second") ?? 1_000_000;

    public int Port => result.GetValue<int?>("--port") ?? 8710;

    /// <summary>Gets whether samples of each node's cluster status are saved next to its log.</summary>
    public bool Samples => result.GetValue<bool>("--samples");

    public static RootCommand CreateCommand() =>
        [
            new Argument<FileInfo>("raftqueue"),
            new Argument<DirectoryInfo>("directory"),
            .. "--jobs --few --budget --rate --seconds --same-second --memory-limit --iops"
                .Split(' ')
                .Select(name => new Option<long?>(name)),
            new Option<int?>("--port"),
            new Option<FileInfo?>("--earlier"),
            new Option<FileInfo?>("--lists"),
            .. "--samples --purge --search --recovery --schedules".Split(' ').Select(name => new Option<bool>(name)),
        ];
}
