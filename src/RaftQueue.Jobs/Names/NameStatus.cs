using System.Runtime.InteropServices;

namespace RaftQueue.Jobs;

/// <summary>What a shard knows about the names in one bucket (see <see cref="NameClaim"/>).</summary>
/// <param name="Ballot">The ballot of the latest claim, or 0.</param>
/// <param name="LastMessage">The number of the latest message with which the shard passed on a change, or 0.</param>
/// <param name="IsSending">Whether that message, or an earlier one, is undelivered.</param>
[StructLayout(LayoutKind.Sequential)]
public readonly record struct NameStatus(long Ballot, long LastMessage, bool IsSending);
