using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using RaftQueue.Faktory.Protocol;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Views;
using RaftQueue.Primitives;

namespace RaftQueue.Faktory.Commands;

/// <summary>Implements the Faktory INFO command, which returns the statistics of the cluster's queues and of this node.</summary>
internal static class InfoHandler
{
    public static async Task<ReadOnlyMemory<byte>> RunAsync(CommandContext context)
    {
        var queues = new JsonObject();
        var states = new long[JobStates.Count];
        long retrying = 0,
            failed = 0,
            succeeded = 0;
        await QueueNames.ReadAllAsync(context.FrontEnd.Requests, context.Caller, (scoped in QueueView queue) =>
        {
            queues[Encoding.ASCII.GetString(queue.Name)] = queue.CountOf(JobState.Ready);
            for (int i = 0; i < states.Length; i++)
                states[i] += queue.CountOf((JobState)i);
            retrying += queue.Retrying;
            failed += queue.FailedTotal;
            succeeded += queue.SucceededTotal;
        });
        var information = new JsonObject
        {
            ["server_utc_time"] = DateTimeOffset
                .FromUnixTimeMilliseconds(context.FrontEnd.Requests.UnixMs)
                .ToString("HH:mm:ss 'UTC'", CultureInfo.InvariantCulture),
            ["faktory"] = new JsonObject
            {
                ["default_size"] = queues[QueueNames.Default]?.GetValue<long>() ?? 0,
                ["total_enqueued"] = states[(int)JobState.Ready],
                ["total_failures"] = failed,
                ["total_processed"] = failed + succeeded,
                ["total_queues"] = queues.Count,
                ["queues"] = queues,
                ["tasks"] = new JsonObject
                {
                    ["Busy"] = SizeOf(states[(int)JobState.Leased]),
                    ["Dead"] = SizeOf(states[(int)JobState.Dead]),
                    ["Retries"] = SizeOf(retrying),
                    ["Scheduled"] = SizeOf(states[(int)JobState.Scheduled] - retrying),
                },
            },
            ["server"] = new JsonObject
            {
                ["faktory_version"] = $"RaftQueue {Release.Version}",
                ["uptime"] = context.FrontEnd.UptimeSeconds,
                ["connections"] = context.FrontEnd.Connections,
                ["command_count"] = context.FrontEnd.Commands,
                ["used_memory_mb"] = Environment.WorkingSet >> 20,
            },
        };
        return Reply.Json(JsonSerializer.SerializeToUtf8Bytes(information, FaktoryJson.Default.JsonObject));

        static JsonObject SizeOf(long count) => new() { ["size"] = count };
    }
}
