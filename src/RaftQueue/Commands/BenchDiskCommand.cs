using System.CommandLine;
using RaftQueue.Bench;
using RaftQueue.Output;
using RaftQueue.Primitives;
using RaftQueue.Storage;

namespace RaftQueue.Commands;

/// <summary>Benchmarks a disk on its own, so that its tail latency can be distinguished from RaftQueue's.</summary>
internal static class BenchDiskCommand
{
    public static Command Build()
    {
        var directory = new Argument<string>("DIR")
        {
            Description = "A directory on the disk to test. A temporary 16 MiB file is created there.",
            DefaultValueFactory = _ => ".",
        };
        var seconds = new Option<double>("--seconds")
        {
            Description = "How long to write, in seconds.",
            HelpName = "S",
            DefaultValueFactory = _ => 5,
        };
        var json = new Option<bool>("--json") { Description = "Print the result as one JSON object." };
        var command = new Command("disk", "Measure the latency of small durable writes (4 KiB and fdatasync) in a directory.")
        {
            directory,
            seconds,
            json,
        };
        command.SetAction(parsed => Run(parsed.GetValue(directory)!, parsed.GetValue(seconds), parsed.GetValue(json)));
        return command;
    }

    private static int Run(string directory, double seconds, bool json)
    {
        if (!Directory.Exists(directory))
            throw new UsageException($"directory \"{directory}\" does not exist.");
        if (seconds is not (> 0 and <= 86_400))
            throw new UsageException($"--seconds is {seconds}; it must be greater than 0 and at most 86400.");
        var bench = new DiskBench();
        using var signals = new StopSignals();
        try
        {
            bench.Run(SystemDisk.Create(), directory, TimeSpan.FromSeconds(seconds), signals.Stop);
        }
        catch (DiskException exception)
        {
            return ExitCode.Fail(exception.Message);
        }

        if (json)
            JsonLine.Write(bench.ToJson());
        else
            bench.WriteTo(Console.Out);
        return ExitCode.Success;
    }
}
