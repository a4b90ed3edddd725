using System.Runtime.InteropServices;

namespace RaftQueue.Jobs;

/// <summary>
/// A ready job's right to reserve a permit of a named limit, which keeps a job that needs several limits from starving (see
/// <see cref="PermitReservations"/>). The default value means that there is no claim.
/// </summary>
/// <param name="Slot">The job's slot.</param>
/// <param name="Sequence">The job's sequence.</param>
/// <param name="UntilMs">When the claim expires unless a lease request renews it, in Unix ms.</param>
/// <param name="ReservesSlot">Whether one concurrency permit is withheld from all other jobs.</param>
/// <param name="ReservesStart">Whether one rate permit is withheld as well.</param>
[StructLayout(LayoutKind.Sequential, Pack = 2)]
internal readonly record struct PermitClaim(long Slot, ulong Sequence, long UntilMs, bool ReservesSlot, bool ReservesStart);
