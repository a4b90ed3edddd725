namespace RaftQueue.Client;

/// <summary>
/// Sets the <see cref="JobSettings.Type"/> of the jobs whose payload has this type. The name then survives renaming or moving the
/// type, and producers in other languages can use it. Derived types do not inherit the name. A generic type appends its type
/// arguments: <c>sync&lt;invoice&gt;</c>.
/// </summary>
[AttributeUsage(
    AttributeTargets.Class | AttributeTargets.Struct | AttributeTargets.Enum | AttributeTargets.Interface,
    Inherited = false
)]
public sealed class JobTypeAttribute : Attribute
{
    /// <param name="name">1 to 128 characters, case-sensitive.</param>
    /// <exception cref="ArgumentException">The name is empty or too long.</exception>
    public JobTypeAttribute(string name)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(name.Length, JobTypes.MaxLength, nameof(name));
        Name = name;
    }

    public string Name { get; }
}
