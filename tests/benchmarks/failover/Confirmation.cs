namespace RaftQueue.FailoverTimes;

/// <summary>An enqueue that returned 201: the stopwatch timestamps of the request and the response, and the job id.</summary>
internal readonly record struct Confirmation(long Sent, long Received, string Job);
