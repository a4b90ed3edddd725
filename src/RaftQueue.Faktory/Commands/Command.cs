using RaftQueue.Faktory.Protocol;

namespace RaftQueue.Faktory.Commands;

/// <summary>A command that a client can send after HELLO.</summary>
/// <param name="RunAsync">Executes the command and returns the response, or throws a <see cref="FaktoryException"/>.</param>
/// <param name="MostBytes">The maximum length of the command's line.</param>
/// <param name="IsNewWork">Whether the command is rejected while there are too many connections.</param>
internal sealed record Command(Func<CommandContext, Task<ReadOnlyMemory<byte>>> RunAsync, Func<FaktoryLimits, int> MostBytes, bool IsNewWork)
{
    /// <summary>The allowance for everything except a job's arguments, which have their own limit.</summary>
    private const int OtherBytes = 128 * 1024;

    private static readonly Dictionary<string, Command> All = new(StringComparer.Ordinal)
    {
        ["PUSH"] = new(Pushing.PushAsync, static limits => limits.ArgumentBytes + OtherBytes, IsNewWork: true),
        ["PUSHB"] = new(Pushing.PushManyAsync, static limits => limits.BatchBytes, IsNewWork: true),
        ["FETCH"] = new(Fetching.FetchAsync, Short, IsNewWork: true),
        ["ACK"] = new(Finishing.AckAsync, Short, IsNewWork: false),
        ["FAIL"] = new(Finishing.FailAsync, static _ => 8 * OtherBytes, IsNewWork: false), // Includes a backtrace.
        ["BEAT"] = new(static _ => Task.FromResult(Reply.Ok), Short, IsNewWork: false),
        ["END"] = new(static _ => Task.FromResult(Reply.Ok), Short, IsNewWork: false),
        ["INFO"] = new(Information.TellAsync, Short, IsNewWork: false),
        ["QUEUE"] = new(QueueCommands.RunAsync, Short, IsNewWork: true),
        ["MUTATE"] = new(Mutation.RunAsync, Short, IsNewWork: true),
        ["FLUSH"] = Missing("FLUSH is refused: it would delete the jobs of every application in this cluster; delete queues individually instead"),
        ["TRACK"] = Missing("tracking is a Faktory Enterprise feature that RaftQueue does not support; use GET /v1/jobs/{id} to inspect a job"),
        ["BATCH"] = Missing("batches are a Faktory Enterprise feature that RaftQueue does not support; use job dependencies in the HTTP API instead"),
    };

    /// <summary>Returns the command with this name, or null if there is none.</summary>
    public static Command? Named(string name) => All.GetValueOrDefault(name);

    private static int Short(FaktoryLimits limits) => OtherBytes;

    private static Command Missing(string why) => new(_ => throw new FaktoryException(why), Short, IsNewWork: false);
}
