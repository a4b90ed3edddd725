namespace RaftQueue.Jobs.Tests.Model;

/// <summary>
/// The numbers that define one step: its action, its delay after the previous step, whether it shares that step's entry, and the
/// seed of its random choices. Any values form a valid step, so shrinking never produces an invalid one.
/// </summary>
public sealed record RawStep(int Verb, int LaterMs, bool SameEntry, int Seed);
