namespace RaftQueue.Jobs.Tests.Costs;

/// <summary>An expensive input of a command.</summary>
/// <param name="Prepare">Builds the state, and returns the command's body.</param>
internal sealed record CostCase(
    CommandType Type,
    string Input,
    Func<CostScenario, byte[]> Prepare,
    ResultCode Code = ResultCode.Ok
);
