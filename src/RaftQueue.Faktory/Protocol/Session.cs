using System.IO.Pipelines;
using System.Text;
using System.Text.Json;
using RaftQueue.Faktory.Commands;
using RaftQueue.Jobs;
using RaftQueue.JobService;

namespace RaftQueue.Faktory.Protocol;

/// <summary>One client session, from the greeting to the disconnect. Commands are processed sequentially.</summary>
internal sealed class Session(FaktoryFrontEnd frontEnd, IFaktoryConnection client)
{
    /// <summary>The maximum length of a line that is read without first reserving buffer space from the server.</summary>
    private const int ShortLineBytes = 16 * 1024;

    private const int MaxVerbCharacters = 16;

    private static readonly TimeSpan HelloTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan LineTimeout = TimeSpan.FromSeconds(30);

    private readonly LineReader _lines = new(client.Transport.Input);
    private byte[] _worker = [];

    public async Task RunAsync()
    {
        await SendAsync(Reply.Line($"HI {{\"v\":2{(frontEnd.Password is { } password ? "," + password.Fields : "")}}}"));
        string? error = await HandshakeAsync();
        await SendAsync(error is null ? Reply.Ok : Reply.Error(error));
        bool isOpen = error is null;
        while (isOpen)
            isOpen = await ProcessNextAsync();
    }

    /// <summary>
    /// Performs the handshake. Returns null on success, or an error, after which the client is disconnected because it may be
    /// speaking another protocol.
    /// </summary>
    private async Task<string?> HandshakeAsync()
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(frontEnd.Stopping);
        timeout.CancelAfter(HelloTimeout);
        try
        {
            if (
                await _lines.ReadAsync(ShortLineBytes, timeout.Token) != LineState.Complete
                || !_lines.Line.AsSpan().StartsWith("HELLO "u8)
            )
                return "the first line must be HELLO";
        }
        catch (OperationCanceledException) when (!frontEnd.Stopping.IsCancellationRequested)
        {
            return "timed out waiting for HELLO";
        }

        try
        {
            using JsonDocument hello = JsonText.ParseObject(_lines.Line.AsMemory("HELLO ".Length));
            bool isPrevious = false;
            if (frontEnd.Password?.Verify(hello.RootElement.Text("pwdhash") ?? "", out isPrevious) == false)
            {
                client.ReportFailedLogin(isPasswordMissing: string.IsNullOrEmpty(hello.RootElement.Text("pwdhash")));
                return "Invalid password";
            }

            if (isPrevious)
                client.ReportPreviousPassword();
            _worker = Encoding.UTF8.GetBytes(hello.RootElement.Text("wid") ?? "");
            return _worker.Length <= JobLimits.MaxWorkerBytes ? null : $"a wid must be at most {JobLimits.MaxWorkerBytes} bytes";
        }
        catch (FaktoryException exception)
        {
            return exception.Message;
        }
    }

    /// <summary>Reads and executes one command. Returns false if the client disconnected or sent END.</summary>
    private async Task<bool> ProcessNextAsync()
    {
        LineState state = await _lines.ReadAsync(ShortLineBytes, frontEnd.Stopping);
        if (state == LineState.Ended)
            return false;
        client.Begin();
        try
        {
            frontEnd.CountCommand();
            int space = Array.IndexOf(_lines.Line, (byte)' ');
            string verb = Encoding.ASCII.GetString(
                _lines.Line,
                0,
                Math.Min(space < 0 ? _lines.Line.Length : space, MaxVerbCharacters)
            );
            ReadOnlyMemory<byte> response = await ExecuteAsync(verb, isLong: state == LineState.TooLong);
            await SendAsync(response);
            return verb != "END";
        }
        finally
        {
            _lines.Clear();
            client.End();
        }
    }

    private async Task<ReadOnlyMemory<byte>> ExecuteAsync(string verb, bool isLong)
    {
        try
        {
            Command? command = Command.Find(verb);
            bool mayBegin = command is null or { IsNewWork: false } || client.MayBeginWork();
            int maxBytes = command?.MaxBytes(frontEnd.Limits) ?? 0;
            using IDisposable? reservation =
                isLong && command is not null ? await client.ReserveBufferAsync(maxBytes, isFinishing: !command.IsNewWork) : null;
            bool isRead = !isLong || await ReadLongAsync(reservation is null ? 0 : maxBytes);
            if (command is null)
                throw new FaktoryException($"Unknown command {verb}");
            if (!mayBegin)
                throw new FaktoryException("connection limit reached; retry later or connect to another node");
            if (!isRead)
                throw new FaktoryException(
                    reservation is null
                        ? "too many large commands are in progress; retry later"
                        : $"the line is too long; the limit is {maxBytes} bytes"
                );
            ReadOnlyMemory<byte> arguments = _lines.Line.AsMemory(Math.Min(verb.Length + 1, _lines.Line.Length));
            return await command.RunAsync(new CommandContext(frontEnd, Caller.Anonymous, _worker, arguments, client.Closed));
        }
        catch (FaktoryException exception)
        {
            return Reply.Error(exception.Message);
        }
    }

    /// <summary>
    /// Reads the rest of a long line. If it exceeds the limit, skips it so that the client can read the error, and returns false.
    /// </summary>
    private async Task<bool> ReadLongAsync(int maxBytes)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(frontEnd.Stopping);
        timeout.CancelAfter(LineTimeout);
        try
        {
            bool isComplete = maxBytes > 0 && await _lines.ReadAsync(maxBytes, timeout.Token) == LineState.Complete;
            if (!isComplete)
                await _lines.SkipAsync(timeout.Token);
            // Parsing a long line is slow, and must not block the other connections on this thread.
            await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            return isComplete;
        }
        catch (OperationCanceledException exception) when (!frontEnd.Stopping.IsCancellationRequested)
        {
            throw new TimeoutException("Timed out reading a line.", exception);
        }
    }

    /// <summary>
    /// Writes with a timeout, because a client that does not read its responses would otherwise hold its connection forever.
    /// </summary>
    private async ValueTask SendAsync(ReadOnlyMemory<byte> response)
    {
        ValueTask<FlushResult> sent = client.Transport.Output.WriteAsync(response);
        if (sent.IsCompletedSuccessfully)
            sent.GetAwaiter().GetResult();
        else
            await sent.AsTask().WaitAsync(LineTimeout);
    }
}
