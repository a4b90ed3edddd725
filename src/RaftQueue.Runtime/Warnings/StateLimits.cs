using System.Globalization;
using RaftQueue.Consensus;
using RaftQueue.Jobs;
using RaftQueue.Pages;

namespace RaftQueue.Runtime;

/// <summary>
/// Chooses the limit on a shard's state. Every member stores the whole state, so the smallest limit that one reports applies.
/// Runs on the replica loop.
/// </summary>
internal sealed class StateLimits(NodeOptions options)
{
    public const string ExplicitName = "MaxStateMiB";

    private const string DerivedName = "derived MaxStateMiB";
    private const long PagesPerMiB = (1 << 20) / PageStore.PageSize;

    private ReplicatedSettings _settings = options.DerivedMaxStateMiB is { } limitMiB
        ? options.Settings with
        {
            StateHighWaterPages = limitMiB * PagesPerMiB,
        }
        : options.Settings;
    private bool _haveAllReported;

    /// <summary>The current value of <see cref="NodeOptions.DerivedMaxStateMiB"/>. Thread-safe.</summary>
    public int DerivedMiB
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    } = options.DerivedMaxStateMiB ?? 0;

    private bool IsDerived => options.DerivedMaxStateMiB is not null;

    public void AddTo(Dictionary<string, string> report)
    {
        if (IsDerived)
            report[DerivedName] = DerivedMiB.ToString(CultureInfo.InvariantCulture);
    }

    /// <param name="members">All members, including this node and those that are down.</param>
    /// <param name="valueAt">Returns a value of a member's latest report by its name, or null.</param>
    public void Update(MemberInfo[] members, Func<MemberInfo, string, string?> valueAt)
    {
        int?[] limits = Array.ConvertAll(members, member => Parse(valueAt(member, ExplicitName) ?? valueAt(member, DerivedName)));
        _haveAllReported = Array.TrueForAll(limits, static limit => limit is not null);
        if (limits.Min() is { } smallest)
            _settings = _settings with { StateHighWaterPages = smallest * PagesPerMiB };
    }

    /// <summary>
    /// Returns the settings that this node replicates as a shard's leader. The applied limit may come from a member that has not
    /// reported yet, so until then only an explicit setting raises it.
    /// </summary>
    public ReplicatedSettings SettingsAfter(ReplicatedSettings applied) =>
        IsDerived
        && !_haveAllReported
        && applied.StateHighWaterPages is > 0 and var pages
        && pages < _settings.StateHighWaterPages
            ? _settings with
            {
                StateHighWaterPages = pages,
            }
            : _settings;

    private static int? Parse(string? value) =>
        int.TryParse(value, CultureInfo.InvariantCulture, out int number) && number > 0 ? number : null;
}
