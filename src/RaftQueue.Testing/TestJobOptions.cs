using System.Text.Json;
using RaftQueue.Client;
using RaftQueue.Client.Models;

namespace RaftQueue.Testing;

/// <summary>Describes the job and the environment of a <see cref="TestJobContext"/>.</summary>
public sealed class TestJobOptions
{
    /// <summary>The job's id. The default is random.</summary>
    public string Id { get; set; } = Guid.NewGuid().ToString("N");

    /// <summary>The job's queue. The default is <c>test</c>.</summary>
    public string Queue { get; set; } = "test";

    /// <summary>The job's type name.</summary>
    public string? Type { get; set; }

    /// <summary>The attempt number, starting at 1. All earlier attempts count as failures.</summary>
    public int Attempt { get; set; } = 1;

    /// <summary>The default is 25. To test compensation, use 1, which makes the error of every step final.</summary>
    public int MaxAttempts { get; set; } = 25;

    /// <inheritdoc cref="JobInfo.Runs"/>
    public long Runs { get; set; }

    /// <summary>The fencing token. The default is 1.</summary>
    public long Fence { get; set; } = 1;

    /// <summary>The job's priority.</summary>
    public int Priority { get; set; }

    /// <summary>The job's group.</summary>
    public string? Group { get; set; }

    /// <summary>The job's unique key.</summary>
    public string? UniqueKey { get; set; }

    /// <summary>The job's tags.</summary>
    public IReadOnlyList<string> Tags { get; set; } = [];

    /// <summary>The job's headers.</summary>
    public IReadOnlyDictionary<string, string> Headers { get; set; } = new Dictionary<string, string>(StringComparer.Ordinal);

    /// <summary>The scheduled time of a recurring job's run.</summary>
    public DateTimeOffset? ScheduledFor { get; set; }

    /// <summary>The jobs that this job depends on, with their results.</summary>
    public IReadOnlyList<JobDependency> Dependencies { get; set; } = [];

    /// <summary>The <see cref="TestJobContext.ResumeState"/> of an earlier run, whose finished steps are then skipped.</summary>
    public JsonText? ResumeState { get; set; }

    /// <summary>The application's <see cref="RaftQueueClientOptions.JsonSerializerOptions"/>, if it sets that option.</summary>
    public JsonSerializerOptions? JsonSerializerOptions { get; set; }

    /// <summary>The value of <see cref="JobContext.Client"/>, such as a mock. Required only if the handler uses it.</summary>
    public IRaftQueueClient? Client { get; set; }

    /// <summary>The value of <see cref="JobContext.Services"/>. The default has no services.</summary>
    public IServiceProvider? Services { get; set; }
}
