using Hangfire;
using JobFilter = Hangfire.Common.JobFilter;

namespace RaftQueue.Hangfire;

/// <summary>Recognizes widespread extensions whose global filters keep data in the storage.</summary>
internal static class UnsupportedExtensions
{
    private const string UseLogs = "What a job writes to an ILogger appears in RaftQueue's dashboard.";

    /// <exception cref="NotSupportedException">Such an extension is configured. The message names the call to remove.</exception>
    public static void ThrowIfConfigured()
    {
        foreach (JobFilter filter in GlobalJobFilters.Filters)
        {
            (string Package, string Call, string Advice)? extension = filter.Instance.GetType().Namespace switch
            {
                "Hangfire.Console.Server" or "Hangfire.Console.States" => ("Hangfire.Console", "UseConsole()", UseLogs),
                "Hangfire.JobsLogger.Server" => ("Hangfire.JobsLogger", "UseJobsLogger()", UseLogs),
                "Hangfire.Tags.States" => (
                    "Hangfire.Tags",
                    "UseTags() or its variant, such as UseTagsWithSql(),",
                    "RaftQueue's dashboard can search jobs by their arguments."
                ),
                _ => null,
            };
            if (extension is var (package, call, advice))
                throw Unsupported.Feature(package, $"Remove {call} from Hangfire's configuration. {advice}");
        }
    }
}
