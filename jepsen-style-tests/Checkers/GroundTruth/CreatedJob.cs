using RaftQueue.Jobs;

namespace RaftQueue.Checkers;

/// <summary>A follow-up job or a copy of a job, as the real store created it. No response has to contain its id.</summary>
/// <param name="Parent">For a follow-up job: the job whose lease created it.</param>
/// <param name="Payload">For a follow-up job: its payload, formatted like <see cref="RequestedJob.Payload"/>.</param>
/// <param name="Origin">For a moved job or a dead letter: the job that it continues.</param>
public sealed record CreatedJob(JobId Id, JobId? Parent = null, string Payload = "", JobId? Origin = null);
