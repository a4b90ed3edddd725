using System.CommandLine;

namespace RaftQueue.Scale;

/// <summary>The command-line options of a scale run.</summary>
internal sealed class ScaleOptions(ParseResult result)
{
    public string Program => result.GetRequiredValue<FileInfo>("raftqueue").FullName;

    public string Directory => result.GetRequiredValue<DirectoryInfo>("directory").FullName;

    /// <summary>Gets the number of scheduled jobs in the large cluster.</summary>
    public long Jobs => result.GetValue<long?>("--jobs") ?? 1_000_000;

    /// <summary>Gets the number of scheduled jobs in the small baseline cluster.</summary>
    public long FewJobs => Math.Min(Jobs, result.GetValue<long?>("--few") ?? 100_000);

    /// <summary>Gets whether only the latency of enqueues during a purge is measured.</summary>
    public bool PurgeOnly => result.GetValue<bool>("--purge");

    /// <summary>Gets whether only the latency of enqueues during a search is measured.</summary>
    public bool SearchOnly => result.GetValue<bool>("--search");

    public long BudgetMiB => result.GetValue<long?>("--budget") ?? (PurgeOnly ? 16 : 1024);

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
            .. "--jobs --few --budget --rate --seconds --same-second".Split(' ').Select(name => new Option<long?>(name)),
            new Option<int?>("--port"),
            .. "--samples --purge --search".Split(' ').Select(name => new Option<bool>(name)),
        ];
}
