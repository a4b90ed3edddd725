using System.Text;
using RaftQueue.Jobs;
using RaftQueue.MessagePack;

namespace RaftQueue.Checkers.Model;

/// <summary>A message to a job as a caller specifies it, in simple types.</summary>
/// <param name="To">The recipient, unless a job holds <see cref="UniqueKey"/>.</param>
/// <param name="Key">Identifies the message among those of its job.</param>
public sealed record PlainMessage(JobId To, string Name, string? Payload = null, string? Key = null)
{
    public string? Queue { get; init; }

    public string? UniqueKey { get; init; }

    public static PlainMessage Of(scoped in SendMessageCommand command) =>
        new(
            new JobId(command.Sequence, default, command.Slot),
            ViewText.Text(command.Name)!,
            ViewText.Text(command.Payload),
            ViewText.Text(command.Key)
        )
        {
            Queue = ViewText.Text(command.Queue),
            UniqueKey = ViewText.Text(command.UniqueKey),
        };

    public void Write(in MessagePackWriter writer) =>
        new SendMessageCommand
        {
            Slot = To.Slot,
            Sequence = To.Sequence,
            Name = Utf8(Name),
            Payload = Utf8(Payload),
            Key = Utf8(Key),
            Queue = Utf8(Queue),
            UniqueKey = Utf8(UniqueKey),
        }.Write(writer);

    private static byte[] Utf8(string? text) => Encoding.UTF8.GetBytes(text ?? "");
}
