using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.TestKit;

namespace RaftQueue.Jobs.Tests.Model;

/// <summary>Generates messages to jobs, the calls that await, read and drop them, and the choices that concern them.</summary>
public sealed partial class ModelRun
{
    private static ModelMailbox.Position AnyPosition(Choices choices) =>
        new(choices.Of("paid", "paid", "sent"), choices.Of(0, 0, 1, 2));

    private void UseMessages(Choices choices)
    {
        if (!_model.Gates.HasMessages)
            return;
        var item = new ModelItem(WorkerToken(choices));
        for (int i = choices.Below(3); i > 0; i--)
            SendMessage(item.Token.Job, choices);
        (string name, int index) = AnyPosition(choices);
        string field = choices.Of("index", "skipped");
        var read = new ModelResume($$$"""{"receives":{"r":{"message":"{{{name}}}","{{{field}}}":{{{index}}}""" + "}}}");
        if (choices.OneIn(2))
            Call(CommandType.Extend, [item with { LeaseMs = 2_000, Resume = read }]);
        switch (choices.Below(6))
        {
            case 0 or 1:
                Call(CommandType.Ack, [item]);
                break;
            case 2:
                item = item with { FirstUnread = [AnyPosition(choices)], PayloadKind = PayloadKind.Json, Payload = "5" };
                Call(CommandType.Reschedule, [item]);
                break;
            default:
                Call(CommandType.Release, [item with { AwaitMessage = AnyPosition(choices), DelayMs = 3_000, Started = true }]);
                break;
        }

        for (int i = choices.Below(3); i > 0; i--)
            SendMessage(choices.OneIn(3) ? AnyJob(choices) : item.Token.Job, choices);
        if (choices.OneIn(2) && JobWhere(choices, job => job.Mailbox.IsInUse) is { } recipient)
            ChooseMessages(recipient, choices);
    }

    /// <summary>Sends a message to a job, or to whichever job receives those for its unique key.</summary>
    private void SendMessage(JobId to, Choices choices)
    {
        var message = new PlainMessage(to, AnyPosition(choices).Name, choices.Of(null, "1"), choices.Of(null, null, "m", "n"));
        if (_model.Find(to.Sequence) is { Key: not null } job && choices.OneIn(2))
            message = message with { To = choices.Of(to, default), Queue = job.Queue.Name, UniqueKey = job.Key };
        Add(CommandType.SendMessage, Command.Encode(message.Write), () => _model.SendMessage(message));
    }

    private void ChooseMessages(ModelJob job, Choices choices)
    {
        (JobId id, MessageChoice choice) = (_ids[job.Sequence], choices.Of(Enum.GetValues<MessageChoice>()));
        if (choices.OneIn(3))
            Steer(job, choices);
        else if (choices.OneIn(2))
            Add(CommandType.Retry, Bodies.Retry(id, choice), () => _model.Retry(id.Sequence, null, messages: choice));
        else
            Change(
                id,
                choices.Of(ChangedFields.Payload, ChangedFields.Payload | ChangedFields.ResumeState, ChangedFields.Tags),
                choices,
                choice
            );
    }
}
