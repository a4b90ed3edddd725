using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// A request from one of this node's clients that is passing through the log. The routing fields belong to the replica loop. The
/// thread that removes the request from the <see cref="ReplyTable"/> completes it, exactly once.
/// </summary>
internal sealed class PendingRequest(TaskCreationOptions completionOptions)
{
    private TaskCompletionSource<CommandOutcome>? _completion = new(completionOptions);

    public required ulong Number { get; init; }

    public required ShardId Shard { get; init; }

    public required CommandType Type { get; init; }

    /// <summary>
    /// The command body. It is a dedicated array because a copy may still be queued for sending after the request has completed.
    /// </summary>
    public required ReadOnlyMemory<byte> Body { get; init; }

    /// <summary>
    /// Whether the command finishes existing work, such as acknowledging a job, and is therefore admitted when new work is
    /// rejected.
    /// </summary>
    public bool IsFinishing => Type.IsAdmittedWhenFull();

    /// <summary>
    /// Whether this is a lease request, which waits in the leader's memory instead of being proposed immediately.
    /// </summary>
    public bool IsLease => Type == CommandType.Lease;

    /// <summary>
    /// Whether this is a lease request with an idempotency key. All calls with the same key receive the same leases, so an
    /// earlier call may already be using the granted jobs, or a later retry may still receive them.
    /// </summary>
    public bool IsKeyedLease => IsLease && LeaseCommand.TryRead(Body.Span, out LeaseCommand command) && command.Envelope.HasKey;

    /// <summary>The <see cref="AccessToken.ShareName"/> of the caller, or null if it is exempt from shares.</summary>
    public string? ShareName { get; init; }

    /// <summary>For lease requests, the account that is charged for the granted jobs.</summary>
    public ResponseAccount? Account { get; init; }

    /// <summary>Whether the granted jobs did not fit into the <see cref="Account"/>. Used on the apply loop.</summary>
    public bool IsGrantDiscarded { get; set; }

    public required long ArrivedMicroseconds { get; init; }

    /// <summary>For lease requests, the monotonic time until which an empty response is delayed.</summary>
    public long WaitUntilMicroseconds { get; set; }

    /// <summary>
    /// The number of times the request was sent or proposed and may still be in transit to a leader or in its log. Zero means
    /// that it is definitely in no log.
    /// </summary>
    public int Copies { get; private set; }

    /// <summary>The number of requests of its <see cref="RequestGroup"/> that travel to the leader together, or 0.</summary>
    public int GroupSize { get; set; }

    public bool SharesEntry => GroupSize > 1;

    /// <summary>The node to which the request was last sent.</summary>
    public NodeId SentTo { get; private set; }

    /// <summary>For lease requests, whether the request was resent after its wait expired without a response.</summary>
    public bool WasResent { get; set; }

    /// <summary>
    /// Whether the request was completed as not applied while it was queued. It must then never be proposed or sent.
    /// </summary>
    public bool Rejected { get; set; }

    /// <summary>
    /// Records that a copy of the request was sent to a leader. A resend to the same leader counts as another copy, because the
    /// leader may have appended the first copy to its log even if it rejects the second.
    /// </summary>
    public void Sent(NodeId to)
    {
        Copies++;
        SentTo = to;
    }

    /// <summary>Records that the request was sent only once and rejected, so it is known not to be in any log.</summary>
    public void MarkNotProposed() => Copies = 0;

    /// <summary>
    /// The task that completes with the request's outcome. Get it before passing the request to another thread, because
    /// completing the request clears the reference.
    /// </summary>
    public Task<CommandOutcome> Task => _completion!.Task;

    /// <summary>
    /// Completes the request. Only the thread that removed it from the table may call this. The outcome can be large and is not
    /// retained, because requests stay in lists for a while.
    /// </summary>
    public void Complete(in CommandOutcome outcome)
    {
        TaskCompletionSource<CommandOutcome>? completion = _completion;
        Invariant.That(completion is not null, "a request is completed only once");
        _completion = null;
        completion.SetResult(outcome);
    }
}
