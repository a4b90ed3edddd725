using System.Text.Json;
using System.Text.Json.Serialization;
using RaftQueue.Client;

namespace RaftQueue.Work;

/// <summary>
/// The files into which a command writes its follow-up jobs, as consecutive JSON objects: <c>{"queue":"mail","payload":…}</c> and
/// any other enqueue fields. Each file is identified by the environment variable that holds its path.
/// </summary>
internal sealed class FollowUpFiles : IDisposable
{
    /// <summary>The environment variable that names the file of jobs to enqueue if the command succeeds.</summary>
    public const string Then = "RAFTQUEUE_THEN";

    /// <summary>
    /// The environment variable that names the file of jobs to enqueue if the command fails on the job's last attempt.
    /// </summary>
    public const string ThenIfDead = "RAFTQUEUE_THEN_IF_DEAD";

    private static readonly ClientJson Strict = new(
        new JsonSerializerOptions(ClientJson.Default.Options) { UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow }
    );

    /// <summary>A temporary directory that only this user can access.</summary>
    private readonly Lazy<string> _directory = new(() => Directory.CreateTempSubdirectory("raftqueue-").FullName);

    /// <summary>
    /// Returns the path to which an attempt's command may write follow-up jobs. The file does not exist yet. Returns null if
    /// temporary files cannot be written.
    /// </summary>
    public string? Begin(Job job, string variable)
    {
        try
        {
            // Recreate the directory, because a temporary file cleaner may have removed it after a long idle time.
            if (OperatingSystem.IsWindows())
                Directory.CreateDirectory(_directory.Value);
            else
                Directory.CreateDirectory(
                    _directory.Value,
                    UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute
                );
            return FileOf(job, variable);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <summary>Reads an attempt's follow-up jobs. Returns an empty list if the command wrote no file.</summary>
    /// <exception cref="FormatException">The file contains an invalid job.</exception>
    public async Task<IReadOnlyList<NewJob>> ReadAsync(Job job, string variable)
    {
        var jobs = new List<NewJob>();
        if (!_directory.IsValueCreated || !File.Exists(FileOf(job, variable)))
            return jobs;
        await using FileStream file = File.OpenRead(FileOf(job, variable));
        try
        {
            await foreach (NewJob? next in JsonSerializer.DeserializeAsyncEnumerable(file, Strict.NewJob, topLevelValues: true))
                jobs.Add(
                    next?.Queue is not null
                        ? next
                        : throw new FormatException($"{variable}: job {jobs.Count + 1} has no \"queue\".")
                );
        }
        catch (JsonException exception)
        {
            throw new FormatException($"{variable}: job {jobs.Count + 1}: {exception.Message}", exception);
        }

        return jobs;
    }

    public void Delete(Job job)
    {
        if (!_directory.IsValueCreated)
            return;
        foreach (string file in new[] { FileOf(job, Then), FileOf(job, ThenIfDead) }.Where(File.Exists))
            File.Delete(file);
    }

    public void Dispose()
    {
        if (_directory.IsValueCreated && Directory.Exists(_directory.Value))
            Directory.Delete(_directory.Value, recursive: true);
    }

    private string FileOf(Job job, string variable) =>
        Path.Combine(_directory.Value, $"{job.Id}-{job.Attempt}-{job.Lease!.Fence}-{variable}");
}
