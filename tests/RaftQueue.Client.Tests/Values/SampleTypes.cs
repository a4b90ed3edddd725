using System.Text.Json.Serialization;

namespace RaftQueue.Client.Tests.Values;

internal sealed record Envelope<T>(T Content);

internal sealed record WithField<T>
{
    public T? Content;
}

internal sealed record WithPrivateSetter<T>
{
    public T? Content { get; private set; }

    public static WithPrivateSetter<T> Of(T content) => new() { Content = content };
}

internal sealed record WithIncludedSetter<T>
{
    [JsonInclude]
    public T? Content { get; private set; }

    public static WithIncludedSetter<T> Of(T content) => new() { Content = content };
}

internal sealed record WithInternalProperty<T>(int Id)
{
    internal T? Content { get; init; }
}

internal sealed record WithPrivateField<T>(int Id)
{
    private T? _content;

    public static WithPrivateField<T> Of(T content) => new(1) { _content = content };

    public T? Content => _content;
}

/// <summary>The serializer prefers a struct's implicit constructor.</summary>
internal readonly struct ReadOnlyStruct<T>(T content)
{
    public T Content { get; } = content;
}

internal sealed class ImmutableClass<T>(T content)
{
    private readonly T _content = content;

    public T Content => _content;
}

internal sealed class WithGetOnlyList<T>
{
    public List<T> Content { get; } = [];
}

internal sealed class WithPopulatedList<T>
{
    [JsonObjectCreationHandling(JsonObjectCreationHandling.Populate)]
    public List<T> Content { get; } = [];
}

internal sealed record WithGeneratedId(string Name)
{
    public Guid Id { get; } = Guid.NewGuid();
}

internal sealed class Article
{
    private readonly List<string> _tags = [];
    private string? _slug;

    public required string Title { get; init; }

    public IReadOnlyList<string> Tags => _tags;

    public string Slug() => _slug ??= Title.Replace(' ', '-');

    public Article Tag(string tag)
    {
        _tags.Add(tag);
        return this;
    }
}

internal sealed record Line(int Id, string Sku, int? Count, string? Note);

internal sealed record Letter(string? Subject, string? Language = "en")
{
    public string? Footer { get; init; } = "Regards";
}

/// <summary>An entity in the style of domain-driven design.</summary>
internal sealed class Entity
{
    private readonly List<string> _domainEvents = [];
    private int? _cachedHashCode;

    public int Id { get; init; }

    [JsonIgnore]
    public IReadOnlyList<string> DomainEvents => _domainEvents;

    public void Raise(string name) => _domainEvents.Add(name);

    public override bool Equals(object? obj) => obj is Entity other && other.Id == Id;

    public override int GetHashCode() => _cachedHashCode ??= Id ^ 31;
}

internal sealed record Counted(int Id)
{
    [JsonIgnore]
    public int Reads { get; private set; }

    public int Computed => Id + (++Reads * 0);
}

internal sealed record WithOmittedDefault
{
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Notify { get; init; } = true;
}

internal sealed record WithComputedMembers(string FirstName, DateTime Born)
{
    public string Kind { get; } = "person";

    public string Greeting => field ??= $"Dear {FirstName}";

    public TimeSpan Age => DateTime.UtcNow - Born;

    [JsonIgnore]
    public Stream Photo { get; private set; } = Stream.Null;
}

internal sealed class WithMisnamedParameter(int identifier)
{
    public int Id { get; } = identifier;
}

internal sealed class Page : List<int>
{
    public int Total { get; set; }
}

internal record Payment(decimal Amount);

internal sealed record CardPayment<T>(decimal Amount, T Content) : Payment(Amount);

[JsonDerivedType(typeof(Circle), "circle")]
internal abstract record Shape;

internal sealed record Circle(int Radius) : Shape;

[JsonDerivedType(typeof(Dog))]
internal record Animal;

internal sealed record Dog(string Breed) : Animal;

internal sealed record Tree(int Value, Tree? Next);

internal sealed record Customer(string FirstName);

[JsonSerializable(typeof(Envelope<(string, decimal)>))]
[JsonSerializable(typeof(WithPrivateSetter<int>))]
internal sealed partial class SampleJson : JsonSerializerContext;
