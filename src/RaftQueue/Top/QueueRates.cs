using RaftQueue.Client.Administration;

namespace RaftQueue.Top;

/// <summary>
/// A queue with the rates per second at which its jobs were enqueued, succeeded and failed since the previous sample.
/// </summary>
internal sealed record QueueRates(QueueInfo Info, double Enqueued, double Succeeded, double Failed);
