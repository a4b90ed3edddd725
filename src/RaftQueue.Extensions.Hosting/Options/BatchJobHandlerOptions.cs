using RaftQueue.Client;

namespace RaftQueue.Extensions.Hosting;

/// <summary>Configures a batch handler and the worker of its queue.</summary>
public sealed class BatchJobHandlerOptions : JobHandlerOptions
{
    /// <summary>The size of a batch and the wait for it: <c>options.Batch.MaxSize = 500</c>.</summary>
    public BatchHandlerOptions Batch { get; set; } = new();
}
