namespace RaftQueue.JobService;

/// <summary>One request's part of a count.</summary>
/// <param name="Count">The jobs that this request has found.</param>
/// <param name="CountedAtMs">See <see cref="CountCursor.CountedAtMs"/>.</param>
/// <param name="Next">Where the count continues, or null if it is complete.</param>
/// <param name="Progress">The fraction of the count that is done, from 0 to 1.</param>
public sealed record CountPage(long Count, long CountedAtMs, CountCursor? Next = null, double Progress = 1);
