using RaftQueue.Jobs.Statistics;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// The file DIR/statistics, which keeps the <see cref="JobStatistics"/> across a graceful restart. It holds a CRC-32C of the rest
/// of the file, a format number, the number of shards and the statistics. No job depends on it, so it is not synced, and a
/// failure causes only a warning and a gap.
/// </summary>
internal sealed class StatisticsFile(NodeOptions options, IDisk disk, INodeLog log)
{
    private const int Format = 1;
    private const int HeaderBytes = 3 * sizeof(int);
    private const int MaxBytes = 32 << 20;

    private readonly string _path = Path.Combine(options.DataDirectory, "statistics");

    public JobStatistics Load()
    {
        try
        {
            if (disk.FileExists(_path))
                return Read();
        }
        catch (Exception failure) when (failure is DiskException or InvalidDataException)
        {
            log.Warning($"the job statistics in {_path} cannot be read, so the dashboard will show a gap: {failure.Message}");
        }

        return new JobStatistics(options.Shards);
    }

    public void Save(JobStatistics statistics)
    {
        using var stream = new MemoryStream();
        using var writer = new BinaryWriter(stream);
        writer.Write(0U);
        writer.Write(Format);
        writer.Write(options.Shards);
        statistics.Write(writer);
        Span<byte> content = stream.GetBuffer().AsSpan(0, (int)stream.Length);
        BitConverter.TryWriteBytes(content, Crc32C.Compute(content[sizeof(uint)..]));
        try
        {
            using IDiskFile file = disk.Open(_path, create: true);
            file.WriteAt(0, content);
            file.SetLength(content.Length);
        }
        catch (DiskException failure)
        {
            log.Warning($"the job statistics cannot be saved, so the dashboard will show a gap: {failure.Message}");
        }
    }

    private JobStatistics Read()
    {
        using IDiskFile file = disk.Open(_path, create: false);
        byte[] content = new byte[Math.Min(file.Length, MaxBytes)];
        using var reader = new BinaryReader(new MemoryStream(content));
        if (file.ReadAt(0, content) < HeaderBytes || reader.ReadUInt32() != Crc32C.Compute(content.AsSpan(sizeof(uint))))
            throw new InvalidDataException("The file is incomplete or corrupt.");
        if (reader.ReadInt32() != Format || reader.ReadInt32() != options.Shards)
            throw new InvalidDataException("The file is from another release or cluster.");
        return JobStatistics.Read(reader, options.Shards);
    }
}
