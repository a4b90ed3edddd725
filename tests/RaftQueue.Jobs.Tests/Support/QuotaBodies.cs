using RaftQueue.Jobs.Commands;

namespace RaftQueue.Jobs.Tests.Support;

/// <summary>Builds the bodies of the commands on quotas.</summary>
public static class QuotaBodies
{
    public static byte[] Put(Quota quota) => Command.Encode((in writer) => PutQuotaCommand.Write(writer, quota));

    public static byte[] Put(string pattern, long? maxQueues = null, long? maxBytes = null) =>
        Put(new Quota(pattern, maxQueues, maxBytes));

    public static byte[] Sync(ulong version, params (Quota Quota, QuotaUsage Remote)[] rows) =>
        new SyncQuotasCommand(version, rows).Encode();

    public static byte[] RemoveHistory(params IEnumerable<JobId> jobs) =>
        new RemoveHistoryCommand([.. jobs.Select(id => (id.Slot, id.Sequence))]).Encode();

    public static byte[] WithUsage(byte[] body, RemoteUsage usage) =>
        CommandEnvelope.WithRemoteUsage(body, Command.Encode(usage.Write));
}
