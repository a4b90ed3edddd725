using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.TestKit;

namespace RaftQueue.Jobs.Tests.Model;

/// <summary>Generates commands that act on leased jobs, such as acks. Some of them also enqueue follow-up jobs.</summary>
public sealed partial class ModelRun
{
    private List<LeaseToken> Pick(Choices choices)
    {
        var picked = new List<LeaseToken>();
        for (int i = 1 + choices.Below(3); i > 0; i--)
        {
            if (_tokens.Count == 0 || choices.OneIn(20))
                picked.Add(new LeaseToken(new JobId(1_000_000, default, choices.Below(300)), (ulong)choices.Below(9)));
            else
                picked.Add(_tokens[^(1 + choices.Below(Math.Min(_tokens.Count, 6)))]);
        }

        return picked;
    }

    /// <summary>
    /// Picks a random idempotency key and request body hash for a command, or usually null for no key. The key is <c>first</c> or
    /// <c>first + 1</c>, so that keys repeat. The hash sometimes differs, to simulate a key that is reused for a different
    /// request.
    /// </summary>
    private static (int, int)? Key(Choices choices, int first) =>
        choices.OneIn(6) ? (first + choices.Below(2), choices.Below(5) / 4) : null;

    private static List<ModelItem> Items(List<LeaseToken> tokens, Func<LeaseToken, ModelItem> make) =>
        tokens.ConvertAll(token => make(token));

    private List<ModelFollowUp> FollowUps(Choices choices)
    {
        var followUps = new List<ModelFollowUp>();
        for (int i = choices.OneIn(3) ? 1 + choices.Below(3) : 0; i > 0; i--)
            followUps.Add(
                new ModelFollowUp(
                    choices.OneIn(6) ? choices.Of(QueueNames) : choices.Of("a", "b"),
                    WithDependencies(Job(choices), choices, earlierJobs: null)
                )
            );
        return WithReferences(followUps, choices);
    }

    /// <summary>Picks log lines from so few that calls often repeat or continue each other. Some overflow the log.</summary>
    private static List<ModelLog.Line> Logs(Choices choices)
    {
        if (choices.OneIn(2))
            return [];
        bool isTimed = !choices.OneIn(3);
        string? level = choices.OneIn(4) ? "error" : null;
        int length = choices.OneIn(8) ? JobLimits.MaxLogMessageBytes : 3;
        return
        [
            .. Enumerable
                .Range(0, 1 + choices.Below(4))
                .Select(i => new ModelLog.Line(new string((char)('a' + i), length), isTimed ? i : null, level)),
        ];
    }

    private void Ack(Choices choices)
    {
        List<LeaseToken> tokens = Pick(choices);
        string? result = choices.OneIn(2) ? "{\"ok\":true}" : null;
        (int, int)? key = Key(choices, 5);
        List<ModelFollowUp> followUps = FollowUps(choices);
        List<ModelLog.Line> logs = Logs(choices);
        Add(CommandType.Ack, Bodies.Ack(tokens, result, key, followUps, logs), () => _model.Ack(Items(tokens, token => new(token)
                    {
                        Text = result,
                        FollowUps = followUps,
                        Logs = logs,
                    }), key));
    }

    private void Nack(Choices choices) =>
        CallOnSome(
            CommandType.Nack,
            choices,
            Key(choices, 7),
            new ModelItem(default)
            {
                Text = choices.OneIn(2) ? "boom" : null,
                DelayMs = choices.OneIn(3) ? choices.Of(0, 250) : null,
                Dead = choices.OneIn(6),
                AllowsAck = choices.OneIn(3),
                Logs = Logs(choices),
                FollowUps = FollowUps(choices),
                Resume = AnyResume(choices),
            }
        );

    private void Extend(Choices choices) =>
        CallOnSome(
            CommandType.Extend,
            choices,
            Key(choices, 9),
            new ModelItem(default)
            {
                LeaseMs = choices.Of(1, 100, 3000),
                Text = choices.OneIn(2) ? "50" : null,
                Logs = Logs(choices),
                Resume = AnyResume(choices),
            }
        );

    private void Release(Choices choices) =>
        CallOnSome(
            CommandType.Release,
            choices,
            Key(choices, 11),
            new ModelItem(default)
            {
                DelayMs = choices.OneIn(3) ? choices.Of(0, 400) : null,
                Text = choices.OneIn(2) ? "no handler" : null,
                Started = choices.OneIn(3),
                FollowUps = FollowUps(choices),
                Resume = AnyResume(choices),
            }
        );

    private void CallOnSome(CommandType type, Choices choices, (int, int)? key, ModelItem arguments) =>
        Call(type, Items(Pick(choices), token => arguments with { Token = token }), key);

    /// <summary>Adds a call on leases.</summary>
    private void Call(CommandType type, List<ModelItem> items, (int, int)? key = null) =>
        Add(type, ItemBodies.Of(type, items, key), () => type switch
            {
                CommandType.Extend => _model.Extend(items, key),
                CommandType.Ack => _model.Ack(items, key),
                CommandType.Nack => _model.Nack(items, key),
                CommandType.Reschedule => _model.Reschedule(items, key),
                _ => _model.Release(items, key),
            });

    private void Reschedule(Choices choices)
    {
        List<LeaseToken> tokens = Pick(choices);
        int schedule = choices.Below(3);
        long? delay = schedule == 0 ? choices.Of(0, 500) : null;
        long? runAt = schedule == 1 ? _now + choices.Of(-1, 900) : null;
        string? payload = choices.OneIn(2) ? "\"again\"" : null;
        int? priority = choices.OneIn(3) ? choices.Below(3) : null;
        (int, int)? key = Key(choices, 13);
        List<ModelFollowUp> followUps = FollowUps(choices);
        List<ModelLog.Line> logs = Logs(choices);
        ModelItem Item(LeaseToken token) =>
            new(token)
            {
                DelayMs = delay,
                RunAtMs = runAt,
                PayloadKind = payload is null ? null : PayloadKind.Json,
                Payload = payload,
                Priority = priority,
                Logs = logs,
                FollowUps = followUps,
            };
        byte[] body = Bodies.Reschedule(tokens, delay, runAt, payload, priority, key, followUps, logs);
        Add(CommandType.Reschedule, body, () => _model.Reschedule(Items(tokens, Item), key));
    }

    private void Revoke(Choices choices)
    {
        List<LeaseToken> tokens = Pick(choices);
        Add(CommandType.Revoke, Bodies.Release(tokens), () => _model.Revoke(Items(tokens, token => new(token))));
    }
}
