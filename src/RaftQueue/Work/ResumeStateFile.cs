using System.Text;
using System.Text.Json;
using RaftQueue.Client;
using RaftQueue.Client.Workers;
using RaftQueue.Output;

namespace RaftQueue.Work;

/// <summary>
/// The file in which a command receives its job's resume state, and which the command replaces to store a new one. Only a
/// complete JSON value is passed to the worker, because the command may be writing the file or may have been killed while it did.
/// </summary>
internal sealed class ResumeStateFile
{
    /// <summary>The environment variable that names the file.</summary>
    public const string Variable = "RAFTQUEUE_STATE";

    private const int MaxStateBytes = 1 << 20;

    /// <summary>Leaves room for the line break that most programs write after a value.</summary>
    private const int MaxFileCharacters = MaxStateBytes + 2;

    /// <summary>The worker sends a change up to a second after this class has found it.</summary>
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    private readonly RunningJob _running;
    private JsonText? _state;
    private string? _reported;

    private ResumeStateFile(RunningJob running, string path) =>
        (_running, Path, _state) = (running, path, running.Job.ResumeState);

    public string Path { get; }

    /// <summary>Gets why the file's last content was not stored, or null if it was valid.</summary>
    public string? Problem { get; private set; }

    /// <summary>
    /// Creates the file, which is empty if the job has no state. Returns null if such a job runs without temporary files.
    /// </summary>
    /// <exception cref="IOException">The file cannot be written.</exception>
    public static ResumeStateFile? Create(RunningJob running, AttemptFiles files)
    {
        if (files.PathOf(running.Job, Variable) is not { } path)
            return running.Job.ResumeState is null
                ? null
                : throw new IOException($"{Variable} needs a writable temporary directory.");
        File.WriteAllText(path, running.Job.ResumeState?.Text);
        return new ResumeStateFile(running, path);
    }

    /// <summary>Passes the file's changes to the worker until the command has ended, and then its final content.</summary>
    public async Task WatchAsync(Task command)
    {
        for (bool isFinal = false; !isFinal; Check(isFinal))
        {
            // The caller awaits the command too, and handles its failure.
            await command.WaitAsync(PollInterval).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            isFinal = command.IsCompleted;
        }
    }

    private void Check(bool isFinal)
    {
        string? previous = Problem;
        Problem = Load() is { } reason ? $"{Variable} was not stored: {reason}" : null;

        // A problem that is seen only once while the command runs is probably a write in progress.
        if (Problem is null || Problem == _reported || !(isFinal || Problem == previous))
            return;
        _reported = Problem;
        Colored.WriteError($"{_running.Job.Id}: {Problem}");
    }

    /// <summary>Passes a changed state to the worker. Returns the reason if the file does not hold a valid state.</summary>
    private string? Load()
    {
        string text;
        try
        {
            // On Windows, the command could not replace the file during a read that does not share it.
            using var file = new FileStream(Path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
            using var reader = new StreamReader(file, AttemptFiles.FileEncoding);
            char[] buffer = new char[Math.Min(file.Length, MaxFileCharacters + 1)];
            text = new string(buffer, 0, reader.ReadBlock(buffer));
        }
        catch (DecoderFallbackException)
        {
            return "it is not valid UTF-8.";
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or NotSupportedException)
        {
            return exception.Message;
        }

        if (text.Length == 0)
            return _state is not null ? "the file is empty. To start over, write your initial state." : null;
        if (text.Length > MaxFileCharacters || Encoding.UTF8.GetByteCount(text.AsSpan().TrimEnd("\r\n")) > MaxStateBytes)
            return "it exceeds 1 MiB. Store large data elsewhere, and keep only a reference to it.";
        JsonText state;
        try
        {
            // The default limit of 64 levels is also the server's.
            using JsonDocument document = JsonDocument.Parse(text);
            state = new JsonText(document.RootElement.GetRawText());
        }
        catch (JsonException exception)
        {
            return $"it is not one JSON value. {exception.Message}";
        }

        if (state.IsNull)
            return "it is null. To start over, write your initial state.";
        if (state != _state)
            _running.SetResumeState(state);
        _state = state;
        return null;
    }
}
