using RaftQueue.Faktory.Protocol;
using RaftQueue.JobService;

namespace RaftQueue.Faktory.Commands;

/// <summary>A command that a client can send after HELLO.</summary>
/// <param name="RunAsync">Executes the command and returns the response, or throws a <see cref="FaktoryException"/>.</param>
/// <param name="MaxBytes">The maximum length of the command's line.</param>
/// <param name="IsNewWork">Whether the command is rejected while there are too many connections.</param>
internal sealed record Command(
    Func<CommandContext, Task<ReadOnlyMemory<byte>>> RunAsync,
    Func<FaktoryLimits, int> MaxBytes,
    bool IsNewWork,
    AccessPolicy Policy
)
{
    /// <summary>The maximum length of a command line, not counting a job's arguments, which have their own limit.</summary>
    private const int OtherBytes = 128 * 1024;

    private static readonly Dictionary<string, Command> All = new(StringComparer.Ordinal)
    {
        ["PUSH"] = new(PushHandler.PushAsync, MaxJobBytes, IsNewWork: true, AccessPolicy.Enqueue),
        ["PUSHB"] = new(PushHandler.PushManyAsync, static limits => limits.BatchBytes, IsNewWork: true, AccessPolicy.Enqueue),
        ["FETCH"] = new(FetchHandler.FetchAsync, ShortLimit, IsNewWork: true, AccessPolicy.Work),
        ["ACK"] = new(FinishHandler.AckAsync, ShortLimit, IsNewWork: false, AccessPolicy.Work),
        // FAIL has a larger line length limit than ACK, because it includes a backtrace.
        ["FAIL"] = new(FinishHandler.FailAsync, static _ => 8 * OtherBytes, IsNewWork: false, AccessPolicy.Work),
        ["BEAT"] = new(static _ => Task.FromResult(Reply.Ok), ShortLimit, IsNewWork: false, AccessPolicy.AnyToken),
        ["END"] = new(static _ => Task.FromResult(Reply.Ok), ShortLimit, IsNewWork: false, AccessPolicy.AnyToken),
        ["INFO"] = new(InfoHandler.RunAsync, ShortLimit, IsNewWork: false, AccessPolicy.Read),
        ["QUEUE"] = new(QueueCommands.RunAsync, ShortLimit, IsNewWork: false, AccessPolicy.Operate),
        ["MUTATE"] = new(MutateHandler.RunAsync, ShortLimit, IsNewWork: false, AccessPolicy.Operate),
        ["FLUSH"] = Unsupported(
            "FLUSH is refused: it would delete the jobs of every application in this cluster; delete queues individually instead"
        ),
        ["TRACK"] = Unsupported(
            "tracking is a Faktory Enterprise feature that RaftQueue does not support; use GET /v1/jobs/{id} to inspect a job"
        ),
        ["BATCH"] = Unsupported(
            "batches are a Faktory Enterprise feature that RaftQueue does not support; "
                + "use job dependencies in the HTTP API instead"
        ),
    };

    public static IEnumerable<string> Names => All.Keys;

    public static int MaxJobBytes(FaktoryLimits limits) => limits.ArgumentBytes + OtherBytes;

    public static Command? Find(string name) => All.GetValueOrDefault(name);

    /// <summary>
    /// Returns the policy for these arguments. QUEUE LATENCY is the only subcommand of QUEUE that changes nothing.
    /// </summary>
    public AccessPolicy PolicyFor(CommandContext context) =>
        ReferenceEquals(this, All["QUEUE"]) && context.Words() is ["LATENCY", ..] ? AccessPolicy.Read : Policy;

    private static int ShortLimit(FaktoryLimits limits) => OtherBytes;

    private static Command Unsupported(string reason) =>
        new(_ => throw new FaktoryException(reason), ShortLimit, IsNewWork: false, AccessPolicy.AnyToken);
}
