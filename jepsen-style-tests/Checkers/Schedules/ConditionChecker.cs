using RaftQueue.Jobs;

namespace RaftQueue.Checkers;

/// <summary>
/// Checks that a write of a schedule is accepted if and only if its condition holds, and that each entity tag identifies one
/// definition. So of the conditional writes with the same tag, at most one changes the definition.
/// </summary>
internal static class ConditionChecker
{
    /// <param name="calls">The calls on one schedule that were accepted or failed their condition, in log order.</param>
    public static void Check(IReadOnlyList<Operation> calls)
    {
        // A definition is identified by the PUT that introduced it. Its tag is unknown if that PUT's response was lost.
        Operation? definition = null;
        Dictionary<long, Operation> definitions = [];
        foreach (Operation call in calls)
        {
            bool isAccepted = call.Code == ResultCode.Ok;
            if (call.Condition == WriteCondition.Absent || call.Condition == WriteCondition.Exists)
            {
                bool holds = (definition is null) == (call.Condition == WriteCondition.Absent);
                Require.That(isAccepted == holds, $"P12: the condition of {call} was {holds}");
            }
            else if (!isAccepted)
            {
                bool isCurrent = definition is not null && definitions.GetValueOrDefault(call.Condition.Value) == definition;
                Require.That(!call.Condition.IsNone && !isCurrent, $"P12: the condition of {call} was true");
            }
            else if (!call.Condition.IsNone)
            {
                RequireCurrent(call, call.Condition.Value);
            }

            if (isAccepted && call.Kind == OperationKind.DeleteSchedule)
                definition = null;
            if (isAccepted && call.Timing is not null && call.Timing != definition?.Timing)
                definition = call;
            if (call.SeenSchedule?.Tag is { } tag)
                RequireCurrent(call, tag);
        }

        void RequireCurrent(Operation call, long tag)
        {
            Require.That(definition is not null, $"P12: {call} has the tag {tag}, but there was no schedule");
            definitions.TryAdd(tag, definition!);
            Require.That(definitions[tag] == definition, $"P12: {call} has the tag of {definitions[tag]}, not of {definition}");
            Require.That(
                definitions.Values.Count(other => other == definition) == 1,
                $"P12: {call} has a new tag, although nothing has changed since {definition}"
            );
        }
    }
}
