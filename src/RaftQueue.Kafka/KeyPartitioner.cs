using System.Buffers.Binary;
using System.IO.Hashing;
using System.Text;

namespace RaftQueue.Kafka;

/// <summary>
/// Predicts the partition of a key, which librdkafka reveals only for a record that was stored. The prediction decides
/// whether a record is sent now, never where it is stored.
/// </summary>
internal static class KeyPartitioner
{
    /// <summary>Returns null if the partitioner ignores keys.</summary>
    /// <param name="partitioner">The value of librdkafka's setting <c>partitioner</c>.</param>
    public static int? PartitionOf(string key, int partitionCount, string partitioner)
    {
        byte[] bytes = Encoding.UTF8.GetBytes(key);
        long? hash = partitioner switch
        {
            "murmur2" or "murmur2_random" => Murmur2(bytes) & int.MaxValue,
            "consistent" or "consistent_random" => Crc32.HashToUInt32(bytes),
            "fnv1a" or "fnv1a_random" => Math.Abs(
                (long)(int)bytes.Aggregate(0x811c9dc5, (hash, next) => (hash ^ next) * 0x01000193)
            ),
            _ => null,
        };
        return (int?)(hash % partitionCount);
    }

    private static uint Murmur2(ReadOnlySpan<byte> key)
    {
        const uint Multiplier = 0x5bd1e995;
        uint hash = 0x9747b28c ^ (uint)key.Length;
        for (; key.Length >= 4; key = key[4..])
        {
            uint word = BinaryPrimitives.ReadUInt32LittleEndian(key) * Multiplier;
            hash = (hash * Multiplier) ^ ((word ^ (word >> 24)) * Multiplier);
        }

        for (int i = 0; i < key.Length; i++)
            hash ^= (uint)key[i] << (8 * i);
        if (key.Length > 0)
            hash *= Multiplier;
        hash = (hash ^ (hash >> 13)) * Multiplier;
        return hash ^ (hash >> 15);
    }
}
