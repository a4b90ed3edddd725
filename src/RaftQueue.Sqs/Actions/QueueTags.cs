using System.Text;
using RaftQueue.Runtime;
using RaftQueue.Sqs.Protocol;
using RaftQueue.Sqs.Queues;

namespace RaftQueue.Sqs.Actions;

/// <summary>The actions on queue tags, which are user-defined labels.</summary>
internal static class QueueTags
{
    private const int MaxBytes = 1024; // four times the SQS limit, to allow for the longest UTF-8 characters

    public static async Task<Action<ReplyWriter>> AddAsync(ActionContext context)
    {
        byte[] queue = context.Queue();
        var patch = new SettingsPatch();
        Add(context.Fields.Pairs("Tags", "Tag"), patch);
        await QueueActions.RequireAsync(context, queue, ReadConsistency.Linearizable);
        await QueueActions.ChangeAsync(context, queue, patch);
        return SqsAction.WriteNothing;
    }

    public static async Task<Action<ReplyWriter>> RemoveAsync(ActionContext context)
    {
        byte[] queue = context.Queue();
        var patch = new SettingsPatch();
        foreach (string key in context.Fields.Texts("TagKeys", "TagKey"))
            patch.SetHeader(QueueState.TagPrefix + key, null);
        await QueueActions.RequireAsync(context, queue, ReadConsistency.Linearizable);
        await QueueActions.ChangeAsync(context, queue, patch);
        return SqsAction.WriteNothing;
    }

    public static async Task<Action<ReplyWriter>> ListAsync(ActionContext context)
    {
        QueueState state = await QueueActions.RequireAsync(context, context.Queue());
        return reply => reply.Pairs("Tags", "Tag", state.Tags);
    }

    /// <summary>
    /// Validates the tags from a client and adds them to <c>patch</c>, the pending changes to the queue's settings.
    /// </summary>
    public static void Add(IReadOnlyList<KeyValuePair<string, string>> tags, SettingsPatch patch)
    {
        foreach ((string key, string value) in tags)
        {
            bool isValid =
                key.Length > 0
                && MessageText.IsValid(key)
                && MessageText.IsValid(value)
                && Encoding.UTF8.GetByteCount(key) + Encoding.UTF8.GetByteCount(value) <= MaxBytes;
            if (!isValid)
                throw new SqsException(
                    SqsError.Invalid(
                        $"The tag {MessageText.Sanitize(key[..Math.Min(key.Length, 128)])} is empty, too long, "
                            + $"or has invalid characters."
                    )
                );
            patch.SetHeader(QueueState.TagPrefix + key, value);
        }
    }
}
