using System.Globalization;
using System.Net.Sockets;
using System.Text;
using System.Threading.Channels;

namespace RaftQueue.Competitors;

/// <summary>
/// A beanstalkd tube, accessed through the text protocol. Related commands are pipelined: all are sent before their responses are
/// read.
/// </summary>
internal sealed class BeanstalkdPeer : IPeer
{
    private const int Connections = 50;
    private static readonly string Put = $"put 0 0 30 {IPeer.Payload.Length}\r\n{IPeer.Payload}";

    private readonly Channel<Connection> _free = Channel.CreateUnbounded<Connection>();
    private readonly List<Connection> _all = [];

    /// <summary>Opens the connections to beanstalkd.</summary>
    /// <param name="address">The host and port.</param>
    /// <param name="tube">The tube, which is created if it does not exist.</param>
    public static async Task<IPeer> OpenAsync(string address, string tube)
    {
        string[] hostAndPort = address.Split(':');
        var peer = new BeanstalkdPeer();
        for (int i = 0; i < Connections; i++)
        {
            var client = new TcpClient { NoDelay = true };
            await client.ConnectAsync(hostAndPort[0], int.Parse(hostAndPort[1], CultureInfo.InvariantCulture));
            var connection = new Connection(client);
            await connection.ExecuteAsync($"use {tube}", $"watch {tube}", "ignore default");
            peer._all.Add(connection);
            peer._free.Writer.TryWrite(connection);
        }

        return peer;
    }

    public async Task<string> EnqueueAsync() => IdOf((await ExecuteAsync(connection => connection.ExecuteAsync(Put)))[0]);

    public Task EnqueueBatchAsync(int jobs) =>
        ExecuteAsync(connection => connection.ExecuteAsync([.. Enumerable.Repeat(Put, jobs)]));

    /// <summary>
    /// Reserves and deletes jobs over a single connection, because only the connection that reserved a job can delete it.
    /// </summary>
    public async Task<IReadOnlyList<string>> FinishAsync(int maxJobs) =>
        await ExecuteAsync(async connection =>
        {
            string[] reserved = await connection.ExecuteAsync([
                "reserve-with-timeout 1",
                .. Enumerable.Repeat("reserve-with-timeout 0", maxJobs - 1),
            ]);
            string[] ids = [.. reserved.Where(response => response != "TIMED_OUT").Select(IdOf)];
            await connection.ExecuteAsync([.. ids.Select(id => $"delete {id}")]);
            return ids;
        });

    public ValueTask DisposeAsync()
    {
        foreach (Connection connection in _all)
            connection.Dispose();
        return ValueTask.CompletedTask;
    }

    /// <summary>Extracts the id from an <c>INSERTED id</c> or <c>RESERVED id bytes</c> response.</summary>
    private static string IdOf(string response) => response.Split(' ')[1];

    private async Task<string[]> ExecuteAsync(Func<Connection, Task<string[]>> execute)
    {
        Connection connection = await _free.Reader.ReadAsync();
        string[] responses = await execute(connection);
        _free.Writer.TryWrite(connection);
        return responses;
    }

    private sealed class Connection(TcpClient client) : IDisposable
    {
        private static readonly string[] SuccessResponses = ["INSERTED", "RESERVED", "TIMED_OUT", "DELETED", "USING", "WATCHING"];

        private readonly StreamReader _responses = new(client.GetStream(), Encoding.ASCII);

        /// <summary>Sends the commands and returns the first line of each response, in order.</summary>
        /// <exception cref="IOException">A command was rejected.</exception>
        public async Task<string[]> ExecuteAsync(params string[] commands)
        {
            await client
                .GetStream()
                .WriteAsync(Encoding.ASCII.GetBytes(string.Concat(commands.Select(command => $"{command}\r\n"))));
            string[] responses = new string[commands.Length];
            for (int i = 0; i < responses.Length; i++)
            {
                responses[i] = await _responses.ReadLineAsync() ?? "nothing";
                string word = responses[i].Split(' ')[0];
                if (!SuccessResponses.Contains(word))
                    throw new IOException($"beanstalkd responded with {responses[i]} to {commands[i]}");
                if (word == "RESERVED")
                    await _responses.ReadLineAsync(); // skip the payload
            }

            return responses;
        }

        public void Dispose() => client.Dispose();
    }
}
