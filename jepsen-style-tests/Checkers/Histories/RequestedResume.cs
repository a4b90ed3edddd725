using System.Text;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;

namespace RaftQueue.Checkers;

/// <summary>The resume state that a call stores.</summary>
/// <param name="State">The state as formatted by <see cref="Text"/>, or null to clear it.</param>
/// <param name="Sequence">The number that orders the writes of one lease, if the call has one.</param>
/// <param name="Progressed">Whether the write resets the job's failures.</param>
public sealed record RequestedResume(string? State, long? Sequence = null, bool Progressed = false)
{
    /// <summary>The <see cref="Base"/> of a patch that extends the leased state.</summary>
    public static readonly RequestedResume Leased = new(State: null);

    /// <summary>For a patch, the write that it extends. <see cref="State"/> is then what the patch is meant to produce.</summary>
    public RequestedResume? Base { get; init; }

    /// <summary>Formats a state that is given as JSON text, and shortens a long one. Returns null if the text is empty.</summary>
    public static string? Text(ReadOnlySpan<byte> json) => json.IsEmpty ? null : ViewText.PayloadText(PayloadKind.Bytes, json);

    public static RequestedResume? Of(ModelItem? item) =>
        item switch
        {
            { Resume: (string state, var sequence, bool progressed) } => new(
                Text(Encoding.UTF8.GetBytes(state)),
                sequence,
                progressed
            ),
            { Patch: { } patch } => OfStep(item.Token.Fence, patch.Sequence) with
            {
                Progressed = patch.Progressed,
                Base = patch.BaseSequence is { } step ? OfStep(item.Token.Fence, step) : Leased,
            },
            _ => null,
        };

    private static RequestedResume OfStep(ulong fence, long step) =>
        new(Text(Encoding.UTF8.GetBytes(StepStates.After(fence, step))), step);
}
