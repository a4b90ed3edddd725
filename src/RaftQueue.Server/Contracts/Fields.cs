using System.Text;
using RaftQueue.JobService;

namespace RaftQueue.Server.Contracts;

/// <summary>
/// The allowed member names of an object, or the allowed values of a string. Looks up UTF-8 names without allocating. Immutable.
/// </summary>
public sealed class Fields
{
    /// <summary>The maximum length of a name in an error message.</summary>
    public const int MaxDisplayBytes = 128;

    private const int MaxLength = 32;
    private readonly string[] _names;
    private readonly byte[][] _utf8;
    private readonly int[][] _byLength = new int[MaxLength + 1][];

    /// <summary>
    /// Creates a set of at most 63 names. The position of each name is the index that <see cref="Find"/> returns for it.
    /// </summary>
    public Fields(params string[] names)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(names.Length, 63);
        _names = names;
        _utf8 = [.. names.Select(Encoding.UTF8.GetBytes)];
        for (int length = 0; length <= MaxLength; length++)
        {
            _byLength[length] = [.. Enumerable.Range(0, names.Length).Where(i => _utf8[i].Length == length)];
        }
    }

    /// <summary>Optional advice that error messages show before the list of allowed names.</summary>
    public string? Remark { get; init; }

    /// <summary>The error message for an unknown member.</summary>
    public string UnknownFieldMessage { get; init; } = "Unknown field";

    /// <summary>The part of an error message that lists the allowed names.</summary>
    public string Hint => _names.Length == 0 ? "this request has no fields" : $"{Remark}the allowed fields are {this}";

    /// <summary>Returns the index of a name, or -1 if it is unknown.</summary>
    public int Find(ReadOnlySpan<byte> name)
    {
        if (name.Length > MaxLength)
            return -1;
        foreach (int i in _byLength[name.Length])
        {
            if (name.SequenceEqual(_utf8[i]))
                return i;
        }

        return -1;
    }

    public string NameOf(int field) => _names[field];

    public override string ToString() => string.Join(", ", _names);

    /// <summary>
    /// Opens the object at the reader's position. If the value is not an object, records an error and returns false.
    /// </summary>
    /// <param name="name">The member whose value is the object, or null for the body itself and for array items.</param>
    /// <param name="members">An iterator over the object's members.</param>
    public bool TryOpen(scoped ref ValueReader reader, RequestErrors errors, string? name, out ObjectMembers members)
    {
        bool isObject = reader.TryOpenObject(out int left);
        members = new ObjectMembers(this, errors, isNested: name is not null, left);
        if (!isObject)
            FieldReading.Reject(ref reader, errors, name, $"Must be an object; {Hint}.");
        else if (name is not null)
            errors.Enter(name);
        return isObject;
    }

    /// <summary>Returns a name for an error message, truncated if it is long.</summary>
    public static string ForDisplay(ReadOnlySpan<byte> name) =>
        Encoding.UTF8.GetString(TextRules.Truncate(name, MaxDisplayBytes));
}
