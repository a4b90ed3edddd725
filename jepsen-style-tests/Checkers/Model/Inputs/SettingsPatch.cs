using RaftQueue.MessagePack;

namespace RaftQueue.Checkers.Model;

/// <summary>
/// The body of a PUT or PATCH of queue settings, encoded as a MessagePack map. An unspecified setting is omitted, and a setting
/// that is explicitly null is written as nil.
/// </summary>
public sealed record SettingsPatch
{
    public bool ReplaceAll { get; init; }
    public (bool Given, long? Value) KeepFinished { get; init; }
    public (bool Given, bool Value) UniqueBy { get; init; }
    public bool DefaultsNil { get; init; }
    public List<(string Name, long? Value)> Defaults { get; init; } = [];

    /// <summary>The queue's non-numeric job defaults, such as the retry policy, as <see cref="ModelMap"/> values.</summary>
    public List<(string Name, object? Value)> OtherDefaults { get; init; } = [];

    /// <summary>
    /// Top-level settings that restrict the queue, such as its concurrency or rate, as <see cref="ModelMap"/> values.
    /// </summary>
    public List<(string Name, object? Value)> Limits { get; init; } = [];

    public ModelMap ToMap()
    {
        var map = new ModelMap();
        if (KeepFinished.Given)
            map.Set("keepFinished", KeepFinished.Value);
        if (UniqueBy.Given)
            map.Set("uniqueBy", UniqueBy.Value ? new[] { "/k" } : null);
        foreach ((string name, object? value) in Limits)
            map.Set(name, value);
        if (DefaultsNil)
            map.Set("defaults", null);
        if (DefaultsNil || Defaults.Count + OtherDefaults.Count == 0)
            return map;
        var defaults = new ModelMap();
        foreach ((string name, long? value) in Defaults)
            defaults.Set(name, value);
        foreach ((string name, object? value) in OtherDefaults)
            defaults.Set(name, value);
        map.Set("defaults", defaults);
        return map;
    }

    public void Write(in MessagePackWriter writer) => ToMap().Write(writer);
}
