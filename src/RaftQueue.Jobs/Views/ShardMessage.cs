using RaftQueue.Primitives;

namespace RaftQueue.Jobs.Views;

/// <summary>A command that is waiting to be delivered to another shard.</summary>
/// <param name="From">The id of the job or message in the sending shard.</param>
/// <param name="To">The destination shard.</param>
/// <param name="Type">The command's type.</param>
/// <param name="Body">The command's encoded body.</param>
public sealed record ShardMessage(JobId From, ShardId To, CommandType Type, byte[] Body);
