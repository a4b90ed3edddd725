using System.Text.Json;
using RaftQueue.Client;
using RaftQueue.Output;

namespace RaftQueue.Commands;

/// <summary>Describes a job's resume state for <c>raftqueue job</c>.</summary>
internal static class ResumeStateLines
{
    private const int MaxEntries = 20;
    private const int MaxValueLength = 200;

    /// <summary>
    /// Returns one line for each step, cursor, sleep, wait and failure if the state has the shape that the client libraries
    /// write, and otherwise one line with its JSON. Long sections and values are abbreviated.
    /// </summary>
    public static IReadOnlyList<(string Name, string? Value)> Of(JsonText? state)
    {
        if (state is not { } json)
            return [];
        using JsonDocument document = JsonDocument.Parse(json.Text, new JsonDocumentOptions { MaxDepth = ClientJson.MaxDepth });
        try
        {
            (string Name, string? Value)[] lines =
            [
                .. from member in document.RootElement.EnumerateObject()
                where member.Name is not ("contains" or "order" or "holds" or "after")
                from line in LinesOf(member)
                select line,
            ];
            return lines.Length > 0 ? lines : Raw(json);
        }
        catch (Exception exception)
            when (exception is InvalidOperationException or KeyNotFoundException or FormatException or ArgumentOutOfRangeException
            )
        {
            // These exceptions indicate a value of another shape, and any JSON value is a valid state.
            return Raw(json);
        }
    }

    private static (string Name, string? Value)[] Raw(JsonText state) => [("resume", Abbreviate(state.Text))];

    private static (string Name, string? Value)[] LinesOf(JsonProperty section)
    {
        (string Name, string? Value)[] lines = [.. section.Value.EnumerateObject().Select(entry => Line(section.Name, entry))];
        return lines.Length <= MaxEntries
            ? lines
            : [(section.Name, $"{lines.Length - MaxEntries} more (--json shows all)"), .. lines[^MaxEntries..]];
    }

    public static string Abbreviate(string json) =>
        json.Length <= MaxValueLength ? json : $"{ResumeDocument.Truncate(json, MaxValueLength)}… (--json shows all)";

    private static (string Name, string? Value) Line(string kind, JsonProperty entry) =>
        kind switch
        {
            "steps" when entry.Value.ValueKind == JsonValueKind.Null => ("step", entry.Name),
            "steps" => ("step", $"{entry.Name} = {Abbreviate(entry.Value.GetRawText())}"),
            "cursors" => ("cursor", $"{entry.Name} = {Abbreviate(entry.Value.GetRawText())}"),
            "waits" => ("wait", $"{entry.Name}, for {Words.Count(entry.Value.GetProperty("count").GetInt64(), "job")}"),
            "sleeps" => (
                "sleep",
                $"{entry.Name}, until {Times.Text(DateTimeOffset.UnixEpoch.AddMilliseconds(entry.Value.GetDouble()))}"
            ),
            "receives" => ("receive", $"{entry.Name}, for {entry.Value.GetProperty("message")}: {OutcomeOf(entry.Value)}"),
            "attempts" => ("retrying", $"{entry.Name}, after {Words.Count(entry.Value.GetInt64(), "failed attempt")}"),
            "failures" => ("failed", $"{entry.Name}: {entry.Value.GetProperty("type")}: {entry.Value.GetProperty("message")}"),
            _ => throw new FormatException($"The client libraries do not write {kind}."),
        };

    private static string OutcomeOf(JsonElement receive) =>
        receive.TryGetProperty("index", out JsonElement index) ? $"message {index}"
        : receive.TryGetProperty("timedOut", out _) ? "timed out"
        : "waiting";
}
