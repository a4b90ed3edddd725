using System.Globalization;
using Microsoft.AspNetCore.Http;
using RaftQueue.Runtime;
using RaftQueue.Server.Contracts;

namespace RaftQueue.Server.Http;

/// <summary>Reads query parameters and rejects duplicate and unknown ones.</summary>
internal sealed class QueryParameters(HttpRequest request)
{
    private readonly List<string> _known = [];

    public RequestErrors Errors { get; } = new();

    public string? Text(string name)
    {
        _known.Add(name);
        if (!request.QueryString.HasValue || !request.Query.TryGetValue(name, out var values))
            return null;
        if (values.Count == 1)
            return values[0];
        Errors.AddAt($"?{name}", "Duplicate parameter.");
        return null;
    }

    /// <summary>Returns all values of a repeatable parameter.</summary>
    public IEnumerable<string> Values(string name)
    {
        _known.Add(name);
        return request.Query[name].OfType<string>();
    }

    public long? Integer(string name, long min, long max)
    {
        if (Text(name) is not { } text)
            return null;
        bool isNumber = long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long number);
        if (isNumber && number >= min && number <= max)
            return number;
        Errors.AddAt($"?{name}", $"Must be an integer from {min} to {max}.");
        return null;
    }

    /// <summary>Reads <c>?limit=</c>, the page size of a listing.</summary>
    public int Limit() => (int)(Integer("limit", 1, 1000) ?? 100);

    /// <summary>
    /// Reads a query parameter that must equal one of the values, and records an error otherwise. Returns the first value if the
    /// parameter is absent.
    /// </summary>
    public string OneOf(string name, params ReadOnlySpan<string> values)
    {
        string text = Text(name) ?? values[0];
        if (!values.Contains(text))
            Errors.AddAt($"?{name}", $"Must be {string.Join(", ", values[..^1])} or {values[^1]}.");
        return text;
    }

    /// <summary>Reads <c>true</c> or <c>false</c> (the default).</summary>
    public bool Bool(string name) => OneOf(name, "false", "true") == "true";

    /// <summary>Reads <c>?consistency=</c>, which is <c>stale</c> or <c>linearizable</c> (the default).</summary>
    public ReadConsistency Consistency() =>
        OneOf("consistency", "linearizable", "stale") == "stale" ? ReadConsistency.Stale : ReadConsistency.Linearizable;

    /// <summary>
    /// Rejects unknown parameters and returns the problem, or null if there are no errors. Call this after reading the last
    /// parameter.
    /// </summary>
    public Problem? End()
    {
        if (!request.QueryString.HasValue)
            return null;
        foreach (string name in request.Query.Keys)
        {
            if (_known.Contains(name))
                continue;
            string hint =
                _known.Count == 0 ? "this endpoint takes none" : $"the allowed parameters are {string.Join(", ", _known)}";
            Errors.AddAt($"?{name}", $"Unknown parameter; {hint}.");
        }

        return Errors.Any ? Problem.Invalid(Errors) : null;
    }
}
