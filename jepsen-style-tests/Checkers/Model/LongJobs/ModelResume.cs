using System.Text;
using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>A resume state that an extend, nack or release stores.</summary>
/// <param name="State">The state as JSON text. The text <c>null</c> clears the job's state.</param>
/// <param name="Sequence">The position of the write among those of its lease, or null if it always applies.</param>
/// <param name="Progressed">Whether the write resets the job's failures.</param>
public sealed record ModelResume(string State, long? Sequence = null, bool Progressed = false)
{
    public static ModelResume? Of(scoped in ResumeWrite write) =>
        ViewText.Text(write.State) is { } state ? new ModelResume(state, write.Sequence, write.Progressed) : null;

    public static ResumeWrite Encode(ModelResume? resume) =>
        resume is null
            ? default
            : new ResumeWrite
            {
                State = Encoding.UTF8.GetBytes(resume.State),
                Sequence = resume.Sequence,
                Progressed = resume.Progressed,
            };
}
