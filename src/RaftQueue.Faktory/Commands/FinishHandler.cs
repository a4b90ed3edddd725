using System.Text;
using System.Text.Json;
using RaftQueue.Faktory.Protocol;
using RaftQueue.Jobs;
using RaftQueue.JobService;

namespace RaftQueue.Faktory.Commands;

/// <summary>
/// Implements ACK and FAIL. A job that is already finished or leased by another worker is not an error, because the worker could
/// not act on it, and some clients retry the command until they receive OK.
/// </summary>
internal static class FinishHandler
{
    public static async Task<ReadOnlyMemory<byte>> AckAsync(CommandContext context)
    {
        using JsonDocument json = JsonText.ParseObject(context.Arguments);
        await FinishAsync(context, LeaseVerb.Ack, JidOf(json), error: []);
        return Reply.Ok;
    }

    public static async Task<ReadOnlyMemory<byte>> FailAsync(CommandContext context)
    {
        using JsonDocument json = JsonText.ParseObject(TextRules.RepairJson(context.Arguments.Span));
        await FinishAsync(context, LeaseVerb.Nack, JidOf(json), ErrorOf(json.RootElement));
        return Reply.Ok;
    }

    private static async Task FinishAsync(CommandContext context, LeaseVerb verb, string jid, byte[] error)
    {
        if (await context.FrontEnd.Leased.FindAsync(context.Caller, jid, context.Worker) is not { } token)
            return;
        LeaseVerbResult result = await context.FrontEnd.FinishAsync(context.Caller, verb, token, error);
        if (FaktoryException.ErrorOf(result) is { } failure)
            throw new FaktoryException(failure);
        context.FrontEnd.Leased.Remove(jid);
    }

    private static string JidOf(JsonDocument json) => json.RootElement.Text("jid") ?? throw new FaktoryException("missing jid");

    /// <summary>
    /// Converts the arguments of FAIL to the job's error text: the error type and message on the first line, followed by the
    /// backtrace.
    /// </summary>
    private static byte[] ErrorOf(JsonElement failure)
    {
        string message = failure.Text("message") ?? "";
        string type = failure.Text("errtype") ?? "";
        var text = new StringBuilder(
            type.Length == 0 || message.StartsWith(type, StringComparison.Ordinal) ? message : $"{type}: {message}"
        );
        if (failure.TryGetProperty("backtrace", out JsonElement lines) && lines.ValueKind == JsonValueKind.Array)
        {
            foreach (JsonElement line in lines.EnumerateArray())
            {
                if (line.ValueKind == JsonValueKind.String && text.Length < JobLimits.MaxErrorBytes)
                    text.Append('\n').Append(line.GetString());
            }
        }

        return TextRules.Truncate(Encoding.UTF8.GetBytes(text.ToString()), JobLimits.MaxErrorBytes).ToArray();
    }
}
