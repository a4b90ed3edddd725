using System.CommandLine;
using System.Text.Json;
using RaftQueue.Output;

namespace RaftQueue.Commands;

/// <summary>Prints the dashboard's table of job types.</summary>
internal static class QueueStatsCommand
{
    private const string Bars = "▁▂▃▄▅▆▇█";
    private const int SparklineWidth = 12;

    private static readonly Dictionary<string, string> Orders = new(StringComparer.Ordinal)
    {
        ["total-time"] = "runMs",
        ["failure-rate"] = "failureRate",
        ["succeeded"] = "succeeded",
        ["failed"] = "failed",
        ["dead"] = "dead",
        ["run"] = "runP95Ms",
        ["wait"] = "waitP95Ms",
    };

    public static Command Build()
    {
        var queue = new Argument<string?>("QUEUE") { Description = "Show only this queue.", Arity = ArgumentArity.ZeroOrOne };
        var period = new Option<string?>("--period")
        {
            Description = "The default is day, unless all jobs ran in the last hour.",
        };
        var sort = new Option<string>("--sort")
        {
            Description = $"Sort by {string.Join(", ", Orders.Keys)}.",
            HelpName = "COLUMN",
            DefaultValueFactory = static _ => "total-time",
        };
        var limit = new Option<int>("--limit")
        {
            Description = "List at most this many types, up to 500.",
            HelpName = "N",
            DefaultValueFactory = static _ => 50,
        };
        Symbol[] symbols = [queue, period.AcceptOnlyFromAmong("hour", "day"), sort.AcceptOnlyFromAmong([.. Orders.Keys]), limit];
        return ClientCommand.Build(
            "stats",
            "Show the recent counts, failures and durations of each job type.",
            symbols,
            async run =>
            {
                string path =
                    $"v1/stats?sort={Orders[run.Parsed.GetValue(sort)!]}&limit={run.Parsed.GetValue(limit)}"
                    + (run.Parsed.GetValue(period) is { } chosen ? $"&period={chosen}" : "")
                    + (run.Parsed.GetValue(queue) is { } name ? $"&queue={Uri.EscapeDataString(name)}" : "");
                using JsonDocument response = await run.Client.Api.GetJsonAsync(path);
                if (run.IsJson)
                    JsonLine.Write(response.RootElement);
                else
                    Write(response.RootElement);
                return ExitCode.Success;
            }
        );
    }

    private static void Write(JsonElement report)
    {
        string period = report.GetProperty("period").ValueEquals("day") ? "24 hours" : "hour";
        Console.Error.WriteLine($"Last {period}. RUN and WAIT show the median and the 95th percentile.");
        foreach (JsonElement gap in report.GetProperty("gaps").EnumerateArray())
            Console.Error.WriteLine(
                $"This node's history is incomplete from {gap.GetProperty("from")} to {gap.GetProperty("to")}."
            );
        var table = new TextTable(
            "TYPE",
            "QUEUE",
            "SUCCEEDED",
            "FAILED",
            "DEAD",
            "TOTAL TIME",
            "RUN",
            "WAIT",
            "FAILED TREND",
            "RUN TREND"
        );
        foreach (JsonElement row in report.GetProperty("types").EnumerateArray())
        {
            string type = row.GetProperty("type").GetString() is { Length: > 0 } name ? name : "(no type)";
            JsonElement steps = row.GetProperty("steps");
            double?[] medians = [.. Slices(steps, "runP50Ms").Select(static slice => slice.Max())];
            table.Add([
                row.GetProperty("partial").GetBoolean() ? $"{type} (incomplete)" : type,
                $"{row.GetProperty("queue")}",
                .. Cells(row.GetProperty("total")),
                Sparkline([.. Slices(steps, "failed").Zip(Slices(steps, "succeeded"), FailureRate)], minTop: 0.5),
                Sparkline(medians, minTop: 4 * Math.Max(10, medians.Min() ?? 0)),
            ]);
        }

        if (report.TryGetProperty("others", out JsonElement others))
            table.Add(["(other types)", "", .. Cells(others), "", ""]);
        table.Write("No jobs ran. 'raftqueue queues' lists the queues.");
    }

    private static Cell[] Cells(JsonElement total)
    {
        string Time(string field) =>
            !total.TryGetProperty(field, out JsonElement value) ? "-"
            : value.GetInt64() is >= 1_000 and < 10_000 ? $"{value.GetInt64() / 1000.0:0.#}s"
            : Durations.Approximate(TimeSpan.FromMilliseconds(value.GetInt64()));
        long failed = total.GetProperty("failed").GetInt64();
        return
        [
            $"{total.GetProperty("succeeded")}",
            failed == 0 ? "0" : new Cell($"{failed} ({total.GetProperty("failureRate").GetDouble():0.#%})", ConsoleColor.Red),
            $"{total.GetProperty("dead")}",
            Time("runMs"),
            $"{Time("runP50Ms")}/{Time("runP95Ms")}",
            $"{Time("waitP50Ms")}/{Time("waitP95Ms")}",
        ];
    }

    /// <summary>Divides a field's values among the characters of a sparkline.</summary>
    private static IEnumerable<double?[]> Slices(JsonElement steps, string field) =>
        steps
            .GetProperty(field)
            .EnumerateArray()
            .Select(static step => step.ValueKind == JsonValueKind.Null ? (double?)null : step.GetDouble())
            .Chunk(steps.GetProperty(field).GetArrayLength() / SparklineWidth);

    private static double? FailureRate(double?[] failed, double?[] succeeded) =>
        failed.Sum() + succeeded.Sum() is > 0 and double attempts ? failed.Sum() / attempts : null;

    /// <summary>Draws a space for an unknown value. <paramref name="minTop"/> keeps insignificant changes flat.</summary>
    private static string Sparkline(double?[] values, double minTop)
    {
        double top = Math.Max(minTop, values.Max() ?? 0);
        return string.Concat(values.Select(value => value is { } known ? Bars[(int)Math.Ceiling(7 * (known / top))] : ' '));
    }
}
