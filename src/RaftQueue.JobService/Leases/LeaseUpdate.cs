using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.MessagePack;

namespace RaftQueue.JobService;

/// <summary>
/// The arguments of an ack, nack, extend, release or reschedule for one lease. Each operation reads only its own fields.
/// </summary>
public ref struct LeaseUpdate
{
    /// <summary>
    /// For a nack, release or reschedule, when the job runs again. For a reschedule, also the job's new payload and priority.
    /// </summary>
    public JobSpec Job;

    /// <summary>Whether a reschedule replaces the payload.</summary>
    public bool HasPayload;

    /// <summary>The result of an ack or the progress of an extend, as JSON text. Empty if not given.</summary>
    public ReadOnlySpan<byte> Json;

    /// <inheritdoc cref="ExtendItem.ProgressSequence"/>
    public long? ProgressSequence;

    /// <summary>The error of a nack or the reason of a release.</summary>
    public ReadOnlySpan<byte> Error;

    /// <summary>The lines to add to the job's log (see <see cref="LogLines"/>). Empty if there are none.</summary>
    public ReadOnlySpan<byte> Logs;

    public long? LeaseMs;

    public bool Dead;

    /// <inheritdoc cref="AckItem.UnlessCancelled"/>
    public bool UnlessCancelled;

    /// <inheritdoc cref="NackItem.AllowsAck"/>
    public bool AllowsAck;

    /// <inheritdoc cref="NackItem.ThenOnlyIfDead"/>
    public bool ThenOnlyIfDead;

    /// <inheritdoc cref="ReleaseItem.Started"/>
    public bool Started;

    /// <summary>The jobs to enqueue atomically, as an array of <see cref="FollowUp"/> items. Empty if there are none.</summary>
    public ReadOnlySpan<byte> FollowUps;

    /// <summary>For an extend, nack or release, the job's new resume state.</summary>
    public ResumeWrite Resume;

    /// <inheritdoc cref="ExtendItem.Patch"/>
    public ResumePatch Patch;

    /// <summary>For a release, the <see cref="DependencyList"/> of the jobs to wait for. Empty if there are none.</summary>
    public ReadOnlySpan<byte> DependsOn;

    /// <inheritdoc cref="ReleaseItem.AwaitMessage"/>
    public MessagePosition? AwaitMessage;

    /// <inheritdoc cref="RescheduleItem.FirstUnread"/>
    public IReadOnlyList<MessagePosition>? FirstUnread;

    /// <summary>Writes this update as an item of the given operation's command.</summary>
    internal readonly void Write(LeaseVerb verb, LeaseReference lease, MessagePackWriter writer)
    {
        switch (verb)
        {
            case LeaseVerb.Ack:
                new AckItem
                {
                    Lease = lease,
                    Result = Json,
                    UnlessCancelled = UnlessCancelled,
                    Logs = Logs,
                    FollowUps = FollowUps,
                }.Write(writer);
                break;
            case LeaseVerb.Nack:
                new NackItem
                {
                    Lease = lease,
                    Error = Error,
                    DelayMs = Job.DelayMs,
                    Dead = Dead,
                    AllowsAck = AllowsAck,
                    ThenOnlyIfDead = ThenOnlyIfDead,
                    Patch = Patch,
                    Resume = Resume,
                    Logs = Logs,
                    FollowUps = FollowUps,
                }.Write(writer);
                break;
            case LeaseVerb.Extend:
                new ExtendItem
                {
                    Lease = lease,
                    LeaseMs = LeaseMs ?? 0,
                    Progress = Json,
                    ProgressSequence = ProgressSequence,
                    Patch = Patch,
                    Resume = Resume,
                    Logs = Logs,
                }.Write(writer);
                break;
            case LeaseVerb.Release:
                new ReleaseItem
                {
                    Lease = lease,
                    DelayMs = Job.DelayMs,
                    Reason = Error,
                    Started = Started || AwaitMessage is not null,
                    AwaitMessage = AwaitMessage,
                    Patch = Patch,
                    Resume = Resume,
                    FollowUps = FollowUps,
                    DependsOn = DependsOn,
                }.Write(writer);
                break;
            default:
                WriteReschedule(lease, writer);
                break;
        }
    }

    private readonly void WriteReschedule(LeaseReference lease, MessagePackWriter writer) =>
        new RescheduleItem
        {
            Lease = lease,
            DelayMs = Job.DelayMs,
            RunAtMs = Job.RunAtMs,
            PayloadKind = HasPayload ? Job.PayloadKind : null,
            Payload = Job.Payload,
            ContentType = Job.ContentType,
            Priority = Job.Priority,
            FirstUnread = FirstUnread,
            Logs = Logs,
            FollowUps = FollowUps,
        }.Write(writer);
}
