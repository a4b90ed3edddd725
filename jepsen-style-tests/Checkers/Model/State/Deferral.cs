using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>A job of an ordered batch whose outcome the current command has deferred.</summary>
/// <param name="Position">The job's position in its sequence, or 0 if its group has admitted it again.</param>
internal readonly record struct Deferral(ModelJob Job, long Position, ResultCode Code);
