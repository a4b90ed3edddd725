using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Formats;
using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Tests.Support;

/// <summary>Encodes claims on names, and the changes that other shards pass on.</summary>
internal static class NameBodies
{
    public static byte[] Claim(NameClaim claim) =>
        Command.Encode((in MessagePackWriter writer) => ClaimNameCommand.Write(writer, claim));

    public static byte[] LimitChanged(string name, Limit? limit) => UnknownFields.Pack(null, Bodies.PutLimit(name, limit));

    /// <summary>Encodes a schedule whose last job has the sequence number 5 in shard 1.</summary>
    public static byte[] MovedSchedule(string name, PlainSchedule schedule, params long[] times) =>
        MovedSchedule(name, schedule, times, []);

    /// <param name="later">The fields after the last job's shard: the tag, and the bounds of a period without runs.</param>
    public static byte[] MovedSchedule(string name, PlainSchedule schedule, long[] times, long[] later) =>
        UnknownFields.Pack(
            null,
            Command.Encode(
                (in MessagePackWriter writer) =>
                {
                    Assert.True(PutScheduleCommand.TryRead(Bodies.PutSchedule(name, schedule), out PutScheduleCommand put));
                    writer.WriteArrayHeader(11 + later.Length);
                    writer.WriteString(put.Name);
                    writer.WriteInt64(1);
                    writer.WriteRaw(put.EncodedSpec);
                    writer.WriteBool(false);
                    writer.WriteInt64(times[^1]);
                    writer.WriteArrayHeader(times.Length);
                    foreach (long time in times)
                        writer.WriteInt64(time);
                    writer.WriteInt64(5);
                    writer.WriteInt64(1);
                    writer.WriteNil();
                    writer.WriteInt64((byte)ResultCode.Ok);
                    writer.WriteInt64(1);
                    foreach (long field in later)
                        writer.WriteInt64(field);
                }
            )
        );
}
