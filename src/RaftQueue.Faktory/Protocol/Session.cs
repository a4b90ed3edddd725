using System.IO.Pipelines;
using System.Text;
using System.Text.Json;
using RaftQueue.Faktory.Commands;
using RaftQueue.Jobs;
using RaftQueue.JobService;
using RaftQueue.Runtime;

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
    private readonly Login? _login = frontEnd.Password is { } password ? new Login(frontEnd.Requests.Services, password) : null;
    private byte[] _worker = [];
    private Caller _caller = Caller.Anonymous;
    private bool _isRevoked;

    public async Task RunAsync()
    {
        await SendAsync(Reply.Line($"HI {{\"v\":2{(_login is null ? "" : "," + _login.Challenge)}}}"));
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
            if (_login is not null)
                _caller = await _login.VerifyAsync(hello.RootElement.Text("pwdhash"), client);
            else if (frontEnd.Requests.Services.Access.HasTokens)
                return AccessDeniedException.MissingAdminTokenMessage;
            _worker = Encoding.UTF8.GetBytes(hello.RootElement.OptionalText("wid") ?? "");
            return _worker.Length <= JobLimits.MaxWorkerBytes ? null : $"a wid must be at most {JobLimits.MaxWorkerBytes} bytes";
        }
        catch (FaktoryException exception)
        {
            return exception.Message;
        }
    }

    /// <summary>Reads and executes one command. Returns false if the client disconnected, sent END or lost its token.</summary>
    private async Task<bool> ProcessNextAsync()
    {
        LineState state = await _lines.ReadAsync(ShortLineBytes, frontEnd.Stopping);
        if (state == LineState.Ended)
            return false;
        client.Begin(_caller);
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
            return verb != "END" && !_isRevoked && !(client.MustClose && response.Span is [(byte)'-', ..]);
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
            if (!await client.TryAdmitAsync(verb, _lines.Line.Length, isFinishing: !command.IsNewWork))
                throw new FaktoryException("this node is overloaded, and nothing was applied; retry later");
            ReadOnlyMemory<byte> arguments = _lines.Line.AsMemory(Math.Min(verb.Length + 1, _lines.Line.Length));
            return await RunAsync(verb, command, new CommandContext(frontEnd, _caller, _worker, arguments, client.Closed));
        }
        catch (FaktoryException exception)
        {
            return Reply.Error(exception.Message);
        }
    }

    /// <summary>Admits and executes a command, and records it in the audit log if it is privileged or was denied.</summary>
    private async Task<ReadOnlyMemory<byte>> RunAsync(string verb, Command command, CommandContext context)
    {
        AccessPolicy policy = command.PolicyFor(context);
        string outcome = "outcome_unknown";
        string? denial = null;
        try
        {
            if (!await frontEnd.Requests.TryAdmitAsync(_caller, policy, client.Closed))
                throw FaktoryException.Of(ReadOutcome.Undecided(default), frontEnd.Requests.IsStopping);
            ReadOnlyMemory<byte> response = await command.RunAsync(context);
            outcome = AuditService.Success;
            return response;
        }
        catch (AccessDeniedException denied)
        {
            (_isRevoked, denial) = (denied.IsRevoked, denied.Message);
            outcome = denied.IsRevoked ? "unauthorized" : "forbidden";
            throw new FaktoryException(denied.Message);
        }
        catch (FaktoryException exception)
        {
            outcome = exception.Message;
            throw;
        }
        finally
        {
            if (policy.IsAudited || denial is not null)
            {
                // The arguments of the other commands may contain payloads.
                string detail = policy.IsAudited ? string.Join(' ', context.Words()) : denial!;
                var audited = new AuditedRequest("Faktory", client.Address, verb, detail) { IsDenied = denial is not null };
                await frontEnd.Requests.Services.Audit.RecordAsync(_caller, policy, audited, outcome);
            }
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
            bool isComplete =
                maxBytes > 0
                && await _lines.ReadAsync(maxBytes, () => timeout.CancelAfter(LineTimeout), timeout.Token) == LineState.Complete;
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
    /// The timeout applies to each part of a long response, so that it can cross a slow link.
    /// </summary>
    private async ValueTask SendAsync(ReadOnlyMemory<byte> response)
    {
        int bytes = response.Length;
        while (!response.IsEmpty)
        {
            int length = Math.Min(response.Length, LineReader.ProgressBytes);
            ValueTask<FlushResult> sent = client.Transport.Output.WriteAsync(response[..length]);
            response = response[length..];
            if (sent.IsCompletedSuccessfully)
                sent.GetAwaiter().GetResult();
            else
                await client.AwaitWriteAsync(sent.AsTask(), bytes);
        }
    }
}
