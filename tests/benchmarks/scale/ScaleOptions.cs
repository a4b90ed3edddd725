using System.Globalization;

namespace RaftQueue.Scale;

/// <summary>The command-line options of a scale run.</summary>
internal sealed class ScaleOptions
{
    private readonly string[] _arguments;

    public ScaleOptions(string[] arguments)
    {
        _arguments = arguments;
        Program = Path.GetFullPath(arguments[0]);
        Directory = Path.GetFullPath(arguments[1]);
        Jobs = Number("--jobs", 1_000_000);
        FewJobs = Math.Min(Jobs, Number("--few", 100_000));
        PurgeOnly = Array.IndexOf(arguments, "--purge") >= 0;
        SearchOnly = Array.IndexOf(arguments, "--search") >= 0;
        BudgetMiB = Number("--budget", PurgeOnly ? 16 : 1024);
        Rate = Number("--rate", 10_000);
        Seconds = Number("--seconds", 60);
        SameSecond = Number("--same-second", 1_000_000);
        Port = (int)Number("--port", 8710);
        Samples = Array.IndexOf(arguments, "--samples") >= 0;
    }

    public string Program { get; }

    public string Directory { get; }

    /// <summary>Gets the number of scheduled jobs in the large cluster.</summary>
    public long Jobs { get; }

    /// <summary>Gets the number of scheduled jobs in the small baseline cluster.</summary>
    public long FewJobs { get; }

    /// <summary>Gets whether only the latency of enqueues during a purge is measured.</summary>
    public bool PurgeOnly { get; }

    /// <summary>Gets whether only the latency of enqueues during a search is measured.</summary>
    public bool SearchOnly { get; }

    public long BudgetMiB { get; }

    /// <summary>Gets the target rate, in jobs per second, at which the benchmark leases and reschedules jobs.</summary>
    public long Rate { get; }

    public long Seconds { get; }

    /// <summary>Gets the number of jobs that become due at the same time.</summary>
    public long SameSecond { get; }

    public int Port { get; }

    /// <summary>Gets whether samples of each node's cluster status are saved next to its log.</summary>
    public bool Samples { get; }

    private long Number(string name, long defaultValue) =>
        Array.IndexOf(_arguments, name) is var at and >= 0
            ? long.Parse(_arguments[at + 1], NumberStyles.AllowThousands, CultureInfo.InvariantCulture)
            : defaultValue;
}
