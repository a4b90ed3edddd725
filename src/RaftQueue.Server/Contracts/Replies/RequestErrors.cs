using System.Globalization;
using System.Text;

namespace RaftQueue.Server.Contracts;

/// <summary>
/// Collects up to <see cref="RequestLimits.MaxErrors"/> errors in a body, each with its JSON pointer (RFC 6901). It tracks the
/// parser's current path and does not allocate while there are no errors. Used by one parser at a time.
/// </summary>
public sealed class RequestErrors
{
    private const int MaxPath = 16;
    private readonly (string? Name, int Index)[] _path = new (string?, int)[MaxPath];
    private readonly List<RequestError> _errors = [];
    private int _depth;

    /// <summary>The number of errors found, including those beyond the limit.</summary>
    public int Count { get; private set; }

    public bool Any => Count > 0;

    /// <summary>Whether further errors are only counted, so that callers can skip building messages.</summary>
    public bool IsFull => _errors.Count == RequestLimits.MaxErrors;

    public IReadOnlyList<RequestError> Items => _errors;

    /// <summary>
    /// The error code for the response: the code that all errors share, or <c>invalid_request</c> if they differ.
    /// </summary>
    public ProblemCode Code { get; private set; } = ProblemCode.InvalidRequest;

    public void Enter(string name) => _path[_depth++] = (name, 0);

    public void Enter(int index) => _path[_depth++] = (null, index);

    public void Leave() => _depth--;

    /// <summary>Adds an error for the value at the current path.</summary>
    public void Add(string detail) => Add(ProblemCode.InvalidRequest, null, detail);

    /// <summary>Adds an error for a member of the value at the current path.</summary>
    public void Add(string? member, string detail) => Add(ProblemCode.InvalidRequest, member, detail);

    public void Add(ProblemCode code, string? member, string detail)
    {
        Code = Count == 0 || Code == code ? code : ProblemCode.InvalidRequest;
        Count++;
        if (_errors.Count < RequestLimits.MaxErrors)
            _errors.Add(new RequestError(Pointer(member), detail));
    }

    /// <summary>Adds an error at the given JSON Pointer, instead of at the parser's current path.</summary>
    public void AddAt(string pointer, string detail)
    {
        Count++;
        if (_errors.Count < RequestLimits.MaxErrors)
            _errors.Add(new RequestError(pointer, detail));
    }

    /// <summary>
    /// Removes the most recent error. Valid only while there are fewer than <see cref="RequestLimits.MaxErrors"/> errors.
    /// </summary>
    public void RemoveLast()
    {
        if (Count == _errors.Count)
            _errors.RemoveAt(Count - 1);
        Count--;
        if (Count == 0)
            Code = ProblemCode.InvalidRequest;
    }

    public void Clear()
    {
        _errors.Clear();
        _depth = 0;
        Count = 0;
        Code = ProblemCode.InvalidRequest;
    }

    /// <summary>Escapes ~ and / in one segment of a pointer.</summary>
    public static string Escape(string segment) =>
        segment.Replace("~", "~0", StringComparison.Ordinal).Replace("/", "~1", StringComparison.Ordinal);

    private string Pointer(string? member)
    {
        var text = new StringBuilder();
        for (int i = 0; i < _depth; i++)
        {
            text.Append('/');
            if (_path[i].Name is { } name)
                text.Append(Escape(name));
            else
                text.Append(_path[i].Index.ToString(CultureInfo.InvariantCulture));
        }

        if (member is not null)
            text.Append('/').Append(Escape(member));
        return text.ToString();
    }
}
