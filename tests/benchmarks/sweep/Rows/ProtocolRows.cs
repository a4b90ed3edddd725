using System.Net;
using System.Net.Sockets;

namespace RaftQueue.Sweep.Rows;

/// <summary>Jobs that are sent, received and deleted through the SQS and Faktory front ends.</summary>
internal static class ProtocolRows
{
    private const int SqsBatch = 10;

    public static Row[] All =>
        [
            new("sqs: batches of ten", 500, "job", t => SqsAsync(t, t.Queue, _ => "")),
            new("sqs: FIFO, batches of ten", 500, "job", t =>
                SqsAsync(t, $"{t.Queue}.fifo", i => $",'MessageGroupId':'g{t.Next(200)}','MessageDeduplicationId':'{t.Key(i)}'")
            ),
            new("faktory: push, fetch and ack", 100, "job", t => FaktoryAsync(t, "{}")),
            new("faktory: unique jobs", 100, "job", t => FaktoryAsync(t, "{'unique_for':3600}")),
        ];

    private static async Task SqsAsync(Trial t, string queue, Func<int, string> members)
    {
        string url = $"'QueueUrl':'{(await CallAsync("CreateQueue", $"'QueueName':'{queue}'"))["QueueUrl"]}'";
        string[] messages = [.. Enumerable.Range(0, t.Size).Select(i => $"'MessageBody':'{t.Text(100)}'{members(i)}")];
        await t.MeasureAsync(t.Size, async () =>
        {
            foreach (string[] batch in messages.Chunk(SqsBatch))
                await CallBatchAsync("SendMessageBatch", batch);
            for (int left = t.Size; left > 0; )
            {
                JsonNode response = await CallAsync("ReceiveMessage", $"{url},'MaxNumberOfMessages':10,'WaitTimeSeconds':20");
                JsonArray received = response["Messages"]?.AsArray() ?? [];
                Assert.NotEmpty(received);
                await CallBatchAsync("DeleteMessageBatch", [.. received.Select(m => $"'ReceiptHandle':'{m!["ReceiptHandle"]}'")]);
                left -= received.Count;
            }
        });
        await t.ExpectAsync("succeeded", t.Size);

        Task<JsonNode> CallAsync(string action, string body) =>
            t.Api.SendAsync(
                HttpMethod.Post,
                "/",
                $"{{{body}}}",
                ("X-Amz-Target", $"AmazonSQS.{action}"),
                "application/x-amz-json-1.0"
            );

        async Task CallBatchAsync(string action, string[] entries)
        {
            string list = Api.List(entries.Select((entry, i) => $"{{'Id':'e{i}',{entry}}}"));
            Assert.Equal(entries.Length, (await CallAsync(action, $"{url},'Entries':{list}"))["Successful"]!.AsArray().Count);
        }
    }

    private static async Task FaktoryAsync(Trial t, string custom)
    {
        using var connection = new TcpClient { NoDelay = true };
        await connection.ConnectAsync(IPAddress.Loopback, Site.FaktoryPort);
        using var reader = new StreamReader(connection.GetStream());
        await using var writer = new StreamWriter(connection.GetStream()) { AutoFlush = true, NewLine = "\r\n" };
        Assert.StartsWith("+HI", await reader.ReadLineAsync(), StringComparison.Ordinal);
        await CommandAsync("HELLO {'v':2,'wid':'sweep','hostname':'sweep','pid':1}");
        string common = $"'queue':'{t.Queue}','jobtype':'sweep','custom':{custom}";
        string[] jobs = [.. t.Payloads().Select((payload, i) => $"{{'jid':'{t.Key(i)}',{common},'args':[{payload}]}}")];
        await t.MeasureAsync(t.Size, async () =>
        {
            foreach (string job in jobs)
                await CommandAsync($"PUSH {job}");
            for (int i = 0; i < t.Size; i++)
            {
                await writer.WriteLineAsync($"FETCH {t.Queue}");
                Assert.True(await reader.ReadLineAsync() is ['$', not '-', ..], "FETCH returned no job.");
                await CommandAsync($"ACK {{'jid':'{JsonNode.Parse((await reader.ReadLineAsync())!)!["jid"]}'}}");
            }
        });
        await t.ExpectAsync("succeeded", t.Size);

        async Task CommandAsync(string command)
        {
            await writer.WriteLineAsync(Api.Json(command));
            Assert.Equal("+OK", await reader.ReadLineAsync());
        }
    }
}
