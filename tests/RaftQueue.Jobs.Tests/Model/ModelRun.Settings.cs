using System.Text;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.TestKit;

namespace RaftQueue.Jobs.Tests.Model;

public sealed partial class ModelRun
{
    private void PutQueue(Choices choices)
    {
        string queue = choices.OneIn(8) ? choices.Of(QueueNames) : choices.Of("a", "b");
        var patch = new SettingsPatch
        {
            ReplaceAll = choices.OneIn(3),
            KeepFinished = (choices.OneIn(3), choices.Of<long?>(null, 0, 2)),
            UniqueBy = (choices.OneIn(4), choices.OneIn(2)),
            Limits = Limits(choices),
            DefaultsNil = choices.OneIn(10),
            Defaults =
            [
                .. ModelSettings
                    .DefaultNames.Where(_ => choices.OneIn(6))
                    .Select(name => (name, choices.OneIn(3) ? null : (long?)choices.Of(1, 2, 3))),
            ],
        };
        if (patch.DefaultsNil)
            patch = patch with { Defaults = [] };
        else
            patch = patch with { OtherDefaults = OtherDefaults(choices) };
        Put(queue, patch);
    }

    private static List<(string Name, object? Value)> Limits(Choices choices)
    {
        var limits = new List<(string, object?)>();
        if (choices.OneIn(3))
            limits.Add(("concurrency", choices.Of<object?>(null, 1L, 2L)));
        if (choices.OneIn(3))
            limits.Add(("groupConcurrency", choices.Of<object?>(null, 2L, 3L, 1_000L)));
        if (choices.OneIn(3))
            limits.Add(("deadLetterQueue", choices.Of<object?>(null, "b", "c", "c")));
        if (choices.OneIn(4))
            limits.Add(("maxJobs", choices.Of<object?>(null, 2L, 6L)));
        if (choices.OneIn(6))
            limits.Add(("onFull", choices.Of<object?>(null, "reject", "wait")));
        if (choices.OneIn(3))
        {
            var rate = new ModelMap { ["permits"] = (long)choices.Of(1, 2, 3), ["perMs"] = (long)choices.Of(1, 70, 1_000) };
            if (choices.OneIn(2))
                rate.Set("burst", choices.Of<object?>(null, 1L, 5L));
            limits.Add(("rate", choices.OneIn(3) ? null : rate));
        }

        return limits;
    }

    private List<(string Name, object? Value)> OtherDefaults(Choices choices)
    {
        var defaults = new List<(string, object?)>();
        if (_hasLimits && choices.OneIn(2))
            defaults.Add(("limits", choices.OneIn(3) ? null : SomeLimits(choices)));
        if (choices.OneIn(6))
            defaults.Add(("type", choices.Of(null, "a type")));
        if (choices.OneIn(6))
            defaults.Add(("group", choices.Of(null, "g", "g")));
        if (choices.OneIn(6))
            defaults.Add(("contentType", choices.Of(null, "text/x")));
        if (choices.OneIn(6))
            defaults.Add(("tags", choices.Of(null, [], new[] { "t", "u" })));
        if (choices.OneIn(6))
            defaults.Add(
                ("headers", choices.OneIn(3) ? null : new ModelMap { [choices.Of("h", "i")] = choices.Of(null, "1", "2") })
            );
        if (choices.OneIn(6))
        {
            var retry = new ModelMap
            {
                ["backoff"] = choices.Of(null, "fixed", "linear"),
                ["baseMs"] = choices.Of<object?>(null, 70L, 300L),
            };
            if (choices.OneIn(2))
                retry.Set("jitterPpm", choices.Of<object?>(null, 0L, 900_000L));
            defaults.Add(("retry", choices.OneIn(3) ? null : retry));
        }

        return defaults;
    }

    private void Put(string queue, SettingsPatch patch) =>
        Add(CommandType.PutQueue, Bodies.PutQueue(queue, patch.ReplaceAll, patch.Write), () =>
            _model.PutQueue(queue, patch.ReplaceAll, patch.ToMap())
        );

    private void AddNaming(Choices choices, Views.ShardMessage message, ulong previous)
    {
        Assert.True(Commands.NameQueueCommand.TryRead(message.Body, out Commands.NameQueueCommand naming));
        (string queue, string source) = (Encoding.UTF8.GetString(naming.Queue), Encoding.UTF8.GetString(naming.Source));
        (bool isNamed, Int128 key) = (naming.IsNamed, (Int128)message.From.Sequence - 1);
        AddMessage(choices, message, previous, () => _model.NameQueue(queue, source, isNamed, (key, key)));
    }
}
