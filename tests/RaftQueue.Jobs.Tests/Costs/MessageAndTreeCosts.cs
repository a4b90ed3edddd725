using static RaftQueue.Jobs.Tests.Costs.CostScenario;
using static RaftQueue.Jobs.Tests.Support.MessageAndTreeBodies;

namespace RaftQueue.Jobs.Tests.Costs;

internal static class MessageAndTreeCosts
{
    public static CostCase[] Cases { get; } = [new(CommandType.SendMessage, "The 1,000th message of a job", scenario =>
        {
            JobId id = scenario.Enqueue(1, new())[0];
            scenario.Run(CommandType.SendMessage, scenario.Many(JobLimits.MaxMessages - 1, i => Send(id, key: $"{i}")));
            return Send(id, key: "last");
        }), new(CommandType.CancelTree, "A job with 10,000 children", scenario =>
        {
            JobId root = scenario.Enqueue(1, new())[0];
            scenario.Run(CommandType.Release, FanOut(scenario.Lease([root])[0], Queue, JobLimits.MaxDependencies));
            return CancelTree(root);
        }), new(CommandType.CancelEvents, "A job with 20,000 events", scenario =>
        {
            JobId parent = scenario.Enqueue(1, new())[0];
            scenario.Enqueue(20_000, new() { IsExternal = true, Parent = parent });
            return CancelEvents(parent);
        })];
}
