namespace RaftQueue.Server.Contracts;

/// <summary>
/// Iterates over the allowed members of an object in a request. Created by <see cref="Fields.TryOpen"/>. Errors in a member's
/// value are reported at that member.
/// </summary>
public struct ObjectMembers(Fields fields, RequestErrors errors, bool isNested, int left)
{
    private int _left = left;
    private ulong _seen;

    /// <summary>The number of distinct allowed members that the iteration has passed so far.</summary>
    public readonly int Count => (int)ulong.PopCount(_seen);

    /// <summary>
    /// Returns whether the iteration has passed a member with this name, which must be one of the allowed names.
    /// </summary>
    public readonly bool Has(ReadOnlySpan<byte> name) => (_seen & (1UL << fields.Find(name))) != 0;

    /// <summary>
    /// Advances to the next known member, whose value the caller must take or skip. Unknown and duplicate members are recorded as
    /// errors and skipped. Returns false after the last member.
    /// </summary>
    public bool Next(scoped ref ValueReader reader, out string name)
    {
        while (reader.NextMember(ref _left, out ReadOnlySpan<byte> utf8))
        {
            int field = fields.Find(utf8);
            if (field >= 0 && (_seen & (1UL << field)) == 0)
            {
                _seen |= 1UL << field;
                name = fields.NameOf(field);
                return true;
            }

            if (errors.IsFull)
                errors.Add("");
            else
                errors.Add(
                    Fields.ForDisplay(utf8),
                    field >= 0 ? "Duplicate field." : $"{fields.UnknownFieldMessage}; {fields.Hint}."
                );
            reader.Skip();
        }

        if (isNested)
            errors.Leave();
        name = "";
        return false;
    }
}
