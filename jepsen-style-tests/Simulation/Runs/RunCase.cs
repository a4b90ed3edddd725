using System.Text.Json;
using System.Text.Json.Serialization;

namespace RaftQueue.Simulation;

/// <summary>
/// All inputs of a run. It is saved to a file on failure, and <c>--schedule FILE</c> reproduces the failure from that file. The
/// schedule has one event per line so that it is easy to read and edit.
/// </summary>
internal sealed record RunCase(ulong Seed, SeedPlan Plan, Workload Workload, FaultSchedule Schedule)
{
    private static readonly JsonSerializerOptions Format = new()
    {
        WriteIndented = true,
        IncludeFields = true, // for the (pattern, weight) tuples
        Converters = { new JsonStringEnumConverter(), new ScheduleLines() },
    };

    public static RunCase Draw(ulong seed) => Draw(seed, SeedPlan.Draw(new RandomStreams(seed)));

    public static RunCase Draw(ulong seed, SeedPlan plan)
    {
        var streams = new RandomStreams(seed);
        return new RunCase(seed, plan, plan.DrawWorkload(streams), FaultSchedule.Draw(plan, streams));
    }

    public static RunCase Parse(string text) =>
        JsonSerializer.Deserialize<RunCase>(text, Format) ?? throw new FormatException("the file contains no run");

    public SeedRun Prepare() => new(Seed, Plan, Schedule, Workload);

    /// <summary>Returns the text that <see cref="Parse"/> reads.</summary>
    public string ToText() => JsonSerializer.Serialize(this, Format);

    /// <summary>Returns a short description for failure messages.</summary>
    public override string ToString() =>
        $"seed {Seed}, {Plan.Nodes} nodes, {Plan.Shards} shards, {Plan.DurationMs} ms, {Workload}, "
        + $"{Schedule.Events.Count} faults\n{Schedule}";

    private sealed class ScheduleLines : JsonConverter<FaultSchedule>
    {
        public override FaultSchedule Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            FaultSchedule.Parse(string.Join('\n', JsonSerializer.Deserialize<string[]>(ref reader, options)!));

        public override void Write(Utf8JsonWriter writer, FaultSchedule value, JsonSerializerOptions options) =>
            JsonSerializer.Serialize(writer, value.Events.Select(fault => fault.ToString()).ToArray(), options);
    }
}
