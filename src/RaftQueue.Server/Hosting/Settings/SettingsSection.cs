using System.ComponentModel.DataAnnotations;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Reflection;
using Microsoft.Extensions.Configuration;

namespace RaftQueue.Server.Hosting;

/// <summary>
/// Reads the settings of one configuration section by name, and finally rejects those that were never read. All methods throw
/// <see cref="SettingsException"/> for invalid input.
/// </summary>
internal sealed class SettingsSection(IConfigurationSection section)
{
    private readonly SortedSet<string> _known = new(StringComparer.OrdinalIgnoreCase);

    /// <summary>Returns the full path of a setting, as used on the command line.</summary>
    public string PathOf(string name) => $"{section.Path}:{name}";

    /// <summary>Returns the full path of the setting that provides a secret, which may be its <c>File</c> variant.</summary>
    public string PathOfSecret(string name) => PathOf(Has($"{name}File") ? $"{name}File" : name);

    public bool Has(string name) => Find(name) is { } found && (found.Value is not null || found.GetChildren().Any());

    /// <summary>Returns a value with its surrounding white space, which the other methods remove.</summary>
    public string? Untrimmed(string name) => Find(name)?.Value;

    public string Text(string name, string expected, Predicate<string> isValid, string? defaultValue = null)
    {
        string? value = Scalar(name, expected) ?? defaultValue;
        if (value is null)
            throw new SettingsException($"{PathOf(name)} is missing; it must be {expected}.");
        return isValid(value) ? value : throw Invalid(name, value, expected);
    }

    /// <summary>
    /// Reads a string that is never included in error messages, either from the setting or from the file in the setting with the
    /// suffix <c>File</c>. Returns null if both are absent.
    /// </summary>
    public string? Secret(string name, string expected, Predicate<string> isValid)
    {
        string? value = Scalar(name, expected);
        string fileSetting = PathOf($"{name}File");
        if (Scalar($"{name}File", "the path of a file") is not { } file)
        {
            return value is null || isValid(value)
                ? value
                : throw new SettingsException($"{PathOf(name)} has an invalid value, which is not shown; it must be {expected}.");
        }

        if (value is not null)
            throw new SettingsException($"{PathOf(name)} and {fileSetting} are both set; remove one of them.");
        if (!SecretFile.TryRead(file, out string? secret, out string? error))
            throw new SettingsException($"{fileSetting} {error}");
        return isValid(secret)
            ? secret
            : throw new SettingsException(
                $"{fileSetting} is \"{file}\", whose content is invalid and is not shown; it must be {expected}."
            );
    }

    public int Integer(string name, int min, int max, int? defaultValue = null) => (int)Long(name, min, max, defaultValue);

    public long Long(string name, long min, long max, long? defaultValue = null)
    {
        string expected = $"an integer from {min} to {max}";
        string? value = Scalar(name, expected);
        if (value is null)
            return defaultValue ?? throw new SettingsException($"{PathOf(name)} is missing; it must be {expected}.");
        bool isNumber = long.TryParse(value, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long number);
        return isNumber && number >= min && number <= max ? number : throw Invalid(name, value, expected);
    }

    public long? OptionalLong(string name, long min, long max)
    {
        _known.Add(name);
        return Has(name) ? Long(name, min, max) : null;
    }

    /// <summary>
    /// Sets each property that has a <see cref="RangeAttribute"/> from the setting of the same name. The property's current value
    /// is the default.
    /// </summary>
    public T Fill<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicProperties)] T>(T options)
        where T : notnull
    {
        foreach (PropertyInfo property in typeof(T).GetProperties())
        {
            if (property.GetCustomAttribute<RangeAttribute>() is not { } range)
                continue;
            long number = Long(property.Name, ToLong(range.Minimum), ToLong(range.Maximum), ToLong(property.GetValue(options)));
            property.SetValue(options, Convert.ChangeType(number, property.PropertyType, CultureInfo.InvariantCulture));
        }

        return options;

        static long ToLong(object? number) => Convert.ToInt64(number, CultureInfo.InvariantCulture);
    }

    /// <summary>
    /// Reads the section's settings into the options, like <see cref="Fill"/>, but also rejects any setting that the options do
    /// not define.
    /// </summary>
    public T FillAll<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicProperties)] T>(T options)
        where T : notnull
    {
        Fill(options);
        RejectUnknown();
        return options;
    }

    public bool Bool(string name, bool defaultValue)
    {
        string? value = Scalar(name, "true or false");
        if (value is null)
            return defaultValue;
        return bool.TryParse(value, out bool flag) ? flag : throw Invalid(name, value, "true or false");
    }

    public SettingsSection Section(string name)
    {
        _known.Add(name);
        IConfigurationSection child = section.GetSection(name);
        if (child.Value is { Length: > 0 } value)
            throw Invalid(name, value, "a section with nested settings");
        return new SettingsSection(child);
    }

    /// <summary>Returns the elements of an array, in order.</summary>
    public IReadOnlyList<SettingsSection> Items(string name, string expected)
    {
        _known.Add(name);
        IConfigurationSection child = section.GetSection(name);
        if (child.Value is { Length: > 0 } value)
            throw Invalid(name, value, expected);
        var items = child.GetChildren().ToList();
        foreach (IConfigurationSection item in items)
        {
            if (!int.TryParse(item.Key, NumberStyles.None, CultureInfo.InvariantCulture, out _))
                throw new SettingsException($"{item.Path} is not a setting; {PathOf(name)} is {expected}.");
        }

        return
        [
            .. items.OrderBy(item => int.Parse(item.Key, CultureInfo.InvariantCulture)).Select(item => new SettingsSection(item)),
        ];
    }

    /// <summary>Marks settings as known because another component reads them.</summary>
    public void Allow(params ReadOnlySpan<string> names)
    {
        foreach (string name in names)
            _known.Add(name);
    }

    /// <summary>Rejects any setting that was not read. Call this after the last setting.</summary>
    public void RejectUnknown()
    {
        foreach (IConfigurationSection child in section.GetChildren())
        {
            if (_known.Contains(child.Key))
                continue;
            throw new SettingsException(
                $"{child.Path}{FormatValue(child)} is not a setting; "
                    + $"the valid settings in {section.Path} are {string.Join(", ", _known)}."
            );
        }
    }

    /// <summary>Formats the value of an unknown setting for an error message, unless it may be a secret.</summary>
    public static string FormatValue(IConfigurationSection setting) =>
        setting.Value is { } value && !IsSecret(setting.Path) ? $" (\"{value}\")" : "";

    /// <summary>
    /// Returns whether a name suggests a token, password or secret. Errors never show such a value, even if the setting is
    /// misplaced.
    /// </summary>
    public static bool IsSecret(string name) =>
        name.Contains("Token", StringComparison.OrdinalIgnoreCase)
        || name.Contains("Password", StringComparison.OrdinalIgnoreCase)
        || name.Contains("Secret", StringComparison.OrdinalIgnoreCase);

    public SettingsException Invalid(string name, string value, string expected) =>
        new($"{PathOf(name)} is \"{value}\"; it must be {expected}.");

    private IConfigurationSection? Find(string name) =>
        section.GetChildren().FirstOrDefault(child => string.Equals(child.Key, name, StringComparison.OrdinalIgnoreCase));

    private string? Scalar(string name, string expected)
    {
        _known.Add(name);
        IConfigurationSection? found = Find(name);
        if (found is null)
            return null;
        if (found.GetChildren().Any())
            throw new SettingsException($"{PathOf(name)} is a section or a list; it must be {expected}.");
        // A variable often keeps the line break of the file that it came from.
        return found.Value?.Trim() ?? "";
    }
}
