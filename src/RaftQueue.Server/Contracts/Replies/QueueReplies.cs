using RaftQueue.Jobs;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;

namespace RaftQueue.Server.Contracts;

/// <summary>
/// Writes queue descriptions to HTTP responses. Each method returns false if the state machine's result cannot be decoded.
/// </summary>
public static class QueueReplies
{
    /// <summary>Writes one queue. <paramref name="nowMs"/> is the time used to compute the age of the oldest ready job.</summary>
    public static bool TryWriteQueue(ReplyWriter reply, bool showsHeaders, scoped ref MessagePackReader body, long nowMs)
    {
        if (!QueueView.TryRead(ref body, out QueueView queue))
            return false;
        reply.BeginObject();
        reply.Member("name"u8, queue.Name);
        bool hidesHeaders = !showsHeaders && !DefaultHeaders.Find(queue.Settings).IsEmpty;
        if (hidesHeaders)
            reply.Member("payloadHidden"u8, true);
        reply.Name("settings"u8);
        if (!TryWriteSettings(reply, hidesHeaders ? DefaultHeaders.Remove(queue.Settings) : queue.Settings))
            return false;
        reply.Member("paused"u8, queue.Paused);
        reply.BeginObject("counts"u8);
        for (int i = 0; i < JobStates.Count; i++)
        {
            reply.Name(JsonNames.Of((JobState)i));
            reply.Value(queue.CountOf((JobState)i));
        }

        reply.EndObject();
        reply.Member("retrying"u8, queue.Retrying);
        reply.Member("heldGroups"u8, queue.HeldGroups);
        reply.Member("jobsWithUnreadMessages"u8, queue.JobsWithUnreadMessages);
        reply.Member("oldestReadyAgeMs"u8, queue.OldestReadyAtMs is { } since ? Math.Max(0, nowMs - since) : 0);
        if (queue.GroupBlockedSinceMs is { } blockedSince)
            reply.Member("oldestGroupBlockedAgeMs"u8, Math.Max(0, nowMs - blockedSince));
        reply.BeginArray("heldBy"u8);
        for (int i = 0; i < queue.HeldByCount; i++)
        {
            if (!HeldByRow.TryRead(ref queue.HeldBy, out HeldByRow held))
                return false;
            reply.BeginObject();
            reply.Member("limit"u8, held.Limit);
            reply.Member("jobs"u8, held.Jobs);
            reply.EndObject();
        }

        reply.EndArray();
        reply.Member("enqueuedTotal"u8, queue.EnqueuedTotal);
        reply.Member("succeededTotal"u8, queue.SucceededTotal);
        reply.Member("failedTotal"u8, queue.FailedTotal);
        reply.EndObject();
        return true;
    }

    /// <summary>
    /// Writes a queue's stored settings in the form in which the client set them, converting <c>jitterPpm</c> (parts per million)
    /// back to <c>jitter</c>.
    /// </summary>
    public static bool TryWriteSettings(ReplyWriter reply, ReadOnlySpan<byte> encoded)
    {
        var reader = new MessagePackReader(encoded);
        return TryWriteValue(reply, ref reader);
    }

    private static bool TryWriteValue(ReplyWriter reply, scoped ref MessagePackReader reader)
    {
        switch (reader.NextType)
        {
            case MessagePackType.Map:
                return TryWriteMap(reply, ref reader);
            case MessagePackType.Array:
                return TryWriteArray(reply, ref reader);
            case MessagePackType.String when reader.TryReadString(out ReadOnlySpan<byte> text):
                reply.Value(text);
                return true;
            case MessagePackType.Integer when reader.TryReadInt64(out long number):
                reply.Value(number);
                return true;
            case MessagePackType.Bool when reader.TryReadBool(out bool flag):
                reply.Value(flag);
                return true;
            case MessagePackType.Nil when reader.TryReadNil():
                reply.Null();
                return true;
            default:
                return false;
        }
    }

    private static bool TryWriteMap(ReplyWriter reply, scoped ref MessagePackReader reader)
    {
        if (!reader.TryReadMapHeader(out int count))
            return false;
        reply.BeginObject();
        for (int i = 0; i < count; i++)
        {
            if (!reader.TryReadString(out ReadOnlySpan<byte> name))
                return false;
            // The integer check distinguishes the retry setting from a default job header named jitterPpm, whose value is a
            // string.
            if (name.SequenceEqual("jitterPpm"u8) && reader.TryReadInt64(out long millionths))
            {
                reply.Name("jitter"u8);
                reply.Millionths(millionths);
            }
            else
            {
                reply.Name(name);
                if (!TryWriteValue(reply, ref reader))
                    return false;
            }
        }

        reply.EndObject();
        return true;
    }

    private static bool TryWriteArray(ReplyWriter reply, scoped ref MessagePackReader reader)
    {
        if (!reader.TryReadArrayHeader(out int count))
            return false;
        reply.BeginArray();
        for (int i = 0; i < count; i++)
        {
            if (!TryWriteValue(reply, ref reader))
                return false;
        }

        reply.EndArray();
        return true;
    }
}
