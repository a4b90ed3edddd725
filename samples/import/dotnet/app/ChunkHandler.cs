using System.Globalization;
using RaftQueue.Client;

namespace Imports;

[JobType("chunk")]
public sealed record Chunk(string File, int Offset)
{
    public const int Size = 100;
}

public sealed class ChunkHandler : IJobHandler<Chunk, long>
{
    public async Task<long> HandleAsync(Chunk job, JobContext context, CancellationToken cancellationToken)
    {
        long sum = 0;
        await foreach (string line in File.ReadLinesAsync(job.File, cancellationToken).Skip(job.Offset).Take(Chunk.Size))
            sum += long.Parse(line, CultureInfo.InvariantCulture);
        return sum;
    }
}
