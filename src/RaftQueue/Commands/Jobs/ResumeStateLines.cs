using System.Text.Json;
using RaftQueue.Client;
using RaftQueue.Output;

namespace RaftQueue.Commands;

/// <summary>Describes a job's resume state for <c>raftqueue job</c>.</summary>
internal static class ResumeStateLines
{
    /// <summary>
    /// Returns one line for each step, cursor, sleep, wait and failure if the state has the shape that the client libraries
    /// write, and otherwise one line with its JSON.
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
                from entry in member.Value.EnumerateObject()
                select Line(member.Name, entry),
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

    private static (string Name, string? Value)[] Raw(JsonText state) => [("resume", state.Text)];

    private static (string Name, string? Value) Line(string kind, JsonProperty entry) =>
        kind switch
        {
            "steps" when entry.Value.ValueKind == JsonValueKind.Null => ("step", entry.Name),
            "steps" => ("step", $"{entry.Name} = {entry.Value.GetRawText()}"),
            "cursors" => ("cursor", $"{entry.Name} = {entry.Value.GetRawText()}"),
            "waits" => ("wait", $"{entry.Name}, for {Words.Count(entry.Value.GetProperty("count").GetInt64(), "job")}"),
            "sleeps" => (
                "sleep",
                $"{entry.Name}, until {Times.Text(DateTimeOffset.UnixEpoch.AddMilliseconds(entry.Value.GetDouble()))}"
            ),
            "attempts" => ("retrying", $"{entry.Name}, after {Words.Count(entry.Value.GetInt64(), "failed attempt")}"),
            "failures" => ("failed", $"{entry.Name}: {entry.Value.GetProperty("type")}: {entry.Value.GetProperty("message")}"),
            _ => throw new FormatException($"The client libraries do not write {kind}."),
        };
}
