using System.Globalization;
using System.Text.Json;

namespace RaftQueue.Simulation;

/// <summary>
/// Reads files named on the command line. Throws <see cref="InputException"/> if a file is unreadable or invalid.
/// </summary>
internal static class InputFiles
{
    private const int MaxShards = 64;

    /// <summary>Reads a run that was saved after a failure.</summary>
    public static RunCase Case(string path) => Read(path, text =>
        {
            RunCase run = RunCase.Parse(text);
            // Deserialization leaves a member null if the file omits it, even if its type is non-nullable.
            if (run is not { Plan: { } plan, Workload: { } load, Schedule: { } schedule })
                throw new FormatException("the plan, workload or schedule is missing");
            Check(plan, schedule);
            if (load.Shards != plan.Shards)
                throw new FormatException($"the workload has {load.Shards} shards but the plan has {plan.Shards}");
            if (load is not { Clients: > 0 and < Workload.MaxClients, Queues: > 0, ThinkMs: > 0 })
                throw new FormatException($"invalid workload: {load}");
            return run;
        });

    /// <summary>
    /// Reads a fault schedule, one fault per line, and validates it against the run's parameters, such as the number of nodes.
    /// </summary>
    public static FaultSchedule Schedule(string path, SeedPlan plan) => Read(path, text =>
        {
            var schedule = FaultSchedule.Parse(text);
            Check(plan, schedule);
            return schedule;
        });

    /// <summary>Reads seeds, one per line; # starts a comment.</summary>
    public static IReadOnlyList<ulong> Seeds(string path) =>
        Read(path, text =>
            text.Split('\n').Select(line => line.Split('#')[0].Trim()).Where(line => line.Length > 0).Select(Seed).ToList()
        );

    private static ulong Seed(string text) =>
        ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out ulong seed)
            ? seed
            : throw new FormatException($"'{text}' is not a seed");

    private static void Check(SeedPlan plan, FaultSchedule schedule)
    {
        if (plan.Nodes is < 1 or >= SimulatedNetwork.MaxNodes)
            throw new FormatException($"{plan.Nodes} nodes");
        if (plan.Shards is < 1 or > MaxShards)
            throw new FormatException($"{plan.Shards} shards");
        if (plan is { NetworkConditions: null } or { Weights: null } or { SkewedClocks: null } || plan.DurationMs <= 0)
            throw new FormatException("the plan is incomplete");
        foreach (FaultEvent fault in schedule.Events)
        {
            if (!Exists(fault.Node, plan) || (fault.Other != default && !Exists(fault.Other, plan)))
                throw new FormatException($"no such node: '{fault}'");
        }
    }

    private static bool Exists(FaultTarget target, SeedPlan plan) =>
        target.IsLeader ? target.Number >= 0 && target.Number < plan.Shards : target.Number >= 1 && target.Number <= plan.Nodes;

    private static T Read<T>(string path, Func<string, T> parse)
    {
        try
        {
            return parse(File.ReadAllText(path));
        }
        catch (Exception exception)
            when (exception
                    is IOException
                        or UnauthorizedAccessException
                        or JsonException
                        or FormatException
                        or ArgumentException
                        or KeyNotFoundException
                        or OverflowException
                        or InvalidOperationException
                        or NotSupportedException
            )
        {
            throw new InputException($"'{path}' cannot be used: {exception.Message.Split('\n')[0]}", exception);
        }
    }
}
