using System.Text;
using System.Text.Json;
using RaftQueue.Faktory.Protocol;
using RaftQueue.Jobs;
using RaftQueue.JobService;
using RaftQueue.MessagePack;

namespace RaftQueue.Faktory.Commands;

/// <summary>
/// Implements the Faktory MUTATE command, which discards or requeues the scheduled, retrying or dead jobs that match a filter.
/// The response is sent once the bulk operation has started.
/// </summary>
internal static class MutateHandler
{
    public static async Task<ReadOnlyMemory<byte>> RunAsync(CommandContext context)
    {
        using JsonDocument json = JsonText.ParseObject(context.Arguments);
        string change = json.RootElement.Text("cmd") ?? "";
        string target = json.RootElement.Text("target") ?? "";
        bool isDead = target == "dead";
        if (!isDead && target is not ("scheduled" or "retries"))
            throw new FaktoryException("invalid target for mutation command");
        BulkAction action = change switch
        {
            "clear" or "discard" => isDead ? BulkAction.Delete : BulkAction.Cancel,
            "requeue" when isDead => BulkAction.Retry,
            "requeue" when target == "retries" => BulkAction.RetryNow,
            "requeue" or "kill" => throw new FaktoryException(
                $"RaftQueue cannot {change} {target} jobs; use the HTTP API to change them individually"
            ),
            _ => throw new FaktoryException("unknown mutate operation"),
        };
        await ChangeAsync(
            context,
            action,
            new()
            {
                States = 1 << (int)(isDead ? JobState.Dead : JobState.Scheduled),
                Retrying = isDead ? null : target == "retries",
                Type = Encoding.UTF8.GetBytes(TypeOf(json.RootElement)),
            }
        );
        return Reply.Ok;
    }

    /// <summary>Starts a bulk operation on the jobs that match a filter.</summary>
    public static Task ChangeAsync(CommandContext context, BulkAction action, in JobFilter filter) =>
        SendAsync(context, ChangeOf(action, filter));

    private static BulkChange ChangeOf(BulkAction action, in JobFilter filter)
    {
        using var buffer = new PooledBuffer(512);
        var change = new BulkChange(buffer, key: null, action, filter);
        change.Detach();
        return change;
    }

    private static async Task SendAsync(CommandContext context, BulkChange change)
    {
        ShardOutcomes started = await context.FrontEnd.Requests.ChangeAllAsync(context.Caller, change, CancellationToken.None);
        FaktoryException.ThrowIfFailed(started.Overall);
    }

    /// <summary>Returns the job type to filter by, or an empty string for all types.</summary>
    private static string TypeOf(JsonElement mutation)
    {
        if (mutation.Optional("filter") is not { } filter)
            return "";
        if (filter.ValueKind != JsonValueKind.Object || !filter.EnumerateObject().All(IsSupported))
            throw new FaktoryException("RaftQueue can only filter by jobtype, not by jids or regexp");
        return filter.OptionalText("jobtype") ?? "";
    }

    /// <summary>Clients also send the conditions that they do not use, with a value that matches every job.</summary>
    private static bool IsSupported(JsonProperty condition) =>
        condition.Name == "jobtype"
        || condition.Value.ValueKind switch
        {
            JsonValueKind.Null => true,
            JsonValueKind.String => condition.Value.GetString() is "" or "*",
            JsonValueKind.Array => condition.Value.GetArrayLength() == 0,
            _ => false,
        };
}
