using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// The outcome of a command that this node proposed. The encoded result (see <see cref="Views.CommandResultReader"/>) is
/// <see cref="OwnArray"/> or, if that is null, the <see cref="Length"/> bytes at <see cref="Offset"/> in
/// <see cref="ApplyOutput.Buffer"/>; <see cref="ApplyOutput.Encoded"/> handles both cases. <see cref="Index"/> is the index of
/// the applied entry. <see cref="Keyed"/> is true if the caller can retrieve the result again with an idempotency key.
/// </summary>
public readonly record struct CommandResult(
    CommandType Type,
    ulong RequestNumber,
    ResultCode Code,
    LogIndex Index,
    int Offset,
    int Length,
    bool Keyed,
    byte[]? OwnArray
);
