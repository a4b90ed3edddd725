using System.Runtime.InteropServices;

namespace RaftQueue.Jobs.State;

/// <summary>
/// The claim of a ready job on a named limit (see <see cref="PermitReservations"/>). The default value is no claim.
/// </summary>
/// <param name="Slot">The job's slot.</param>
/// <param name="Sequence">The job's sequence.</param>
/// <param name="UntilMs">When the claim lapses unless a lease request renews it, Unix ms.</param>
/// <param name="ReservesSlot">One permit of the concurrency is withheld from all other jobs.</param>
/// <param name="ReservesStart">One permit of the rate is withheld as well.</param>
[StructLayout(LayoutKind.Sequential, Pack = 2)]
internal readonly record struct PermitClaim(long Slot, ulong Sequence, long UntilMs, bool ReservesSlot, bool ReservesStart);
