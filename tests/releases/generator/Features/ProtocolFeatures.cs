using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text.Json.Nodes;

namespace RaftQueue.Releases.Features;

/// <summary>The queues and jobs of SQS and Faktory clients.</summary>
internal static class ProtocolFeatures
{
    public static void Fill(Stage stage, int faktoryPort)
    {
        Sqs(stage);
        SqsFifo(stage);
        if (stage.Version >= 5)
            PermanentQueues(stage);
        Faktory(stage, faktoryPort);
    }

    private static void Sqs(Stage stage)
    {
        (string queue, string letters, string running) = (stage.Name("sqs"), stage.Name("sqs-dead"), stage.Name("sqs-running"));
        string arn = $"arn:aws:sqs:us-east-1:000000000000:{letters}";
        string policy = $"{{\\'deadLetterTargetArn\\':\\'{arn}\\',\\'maxReceiveCount\\':1}}";
        string attributes = $"'VisibilityTimeout':'3600','MessageRetentionPeriod':'604800','RedrivePolicy':'{policy}'";
        Call(stage, "CreateQueue", $"'QueueName':'{letters}'");
        Call(stage, "CreateQueue", $"'QueueName':'{running}'");
        Call(stage, "CreateQueue", $"'QueueName':'{queue}','Attributes':{{{attributes}}},'tags':{{'team':'billing'}}");

        Call(stage, "DeleteMessage", SendAndReceive(queue, "deleted"));
        Call(stage, "ChangeMessageVisibility", $"{SendAndReceive(queue, "moved back")},'VisibilityTimeout':0");
        Api.WaitUntil("the message is a dead letter", () => stage.Api.Jobs($"queue={letters}&state=ready").Length == 1);
        Call(stage, "StartMessageMoveTask", $"'SourceArn':'{arn}'");
        Api.WaitUntil("the message has moved back", () => stage.Api.Jobs($"queue={queue}&state=ready").Length == 1);
        SendAndReceive(running, "in flight");
        Call(
            stage,
            "SendMessage",
            $"'QueueUrl':'{queue}','MessageBody':'with attributes','MessageAttributes':"
                + "{'tenant':{'DataType':'Number','StringValue':'7'},'blob':{'DataType':'Binary','BinaryValue':'AAE='}}"
        );

        Probe(stage, "GetQueueAttributes", $"'QueueUrl':'{queue}','AttributeNames':['All']");
        Probe(stage, "ListQueueTags", $"'QueueUrl':'{queue}'");
        Probe(stage, "ListMessageMoveTasks", $"'SourceArn':'{arn}'");

        string SendAndReceive(string url, string body)
        {
            Call(stage, "SendMessage", $"'QueueUrl':'{url}','MessageBody':'{body}'");
            JsonNode received = Call(
                stage,
                "ReceiveMessage",
                $"'QueueUrl':'{url}','WaitTimeSeconds':20,'VisibilityTimeout':3600"
            );
            return $"'QueueUrl':'{url}','ReceiptHandle':'{received["Messages"]![0]!["ReceiptHandle"]}'";
        }
    }

    private static void SqsFifo(Stage stage)
    {
        string queue = stage.Name("sqs.fifo");
        Call(
            stage,
            "CreateQueue",
            $"'QueueName':'{queue}','Attributes':{{'FifoQueue':'true','ContentBasedDeduplication':'true'}}"
        );
        string send = $"'QueueUrl':'{queue}','MessageGroupId':'order-7','MessageBody'";
        Call(stage, "SendMessage", $"{send}:'first'");
        Call(stage, "SendMessage", $"{send}:'second','MessageDeduplicationId':'second'");
        Probe(stage, "GetQueueAttributes", $"'QueueUrl':'{queue}','AttributeNames':['All']");
        // The window of deduplication lasts only five minutes.
        if (stage.IsTail)
            Probe(stage, "SendMessage", $"{send}:'first'");
    }

    /// <summary>Neither queue has settings, so only the send keeps one of them when it is empty.</summary>
    private static void PermanentQueues(Stage stage)
    {
        stage.Enqueue(stage.Name("sqs-temporary"), "in-temporary-queue");
        stage.Enqueue(stage.Name("sqs-permanent"), "in-permanent-queue");
        Call(stage, "SendMessage", $"'QueueUrl':'{stage.Name("sqs-permanent")}','MessageBody':'keeps the queue'");
    }

    private static Request SqsRequest(string action, string fields) => new("POST", "/", Api.Json(fields)) { SqsAction = action };

    private static JsonNode Call(Stage stage, string action, string fields) => stage.Api.Call(SqsRequest(action, fields));

    private static void Probe(Stage stage, string action, string fields) =>
        stage.Recording.Probes.Add(SqsRequest(action, fields));

    private static void Faktory(Stage stage, int port)
    {
        using var socket = new TcpClient();
        socket.Connect(IPAddress.Loopback, port);
        using var reader = new StreamReader(socket.GetStream());
        JsonNode greeting = JsonNode.Parse(reader.ReadLine()!["+HI ".Length..])!;
        byte[] hash = Encoding.UTF8.GetBytes(Api.AdminToken + greeting["s"]);
        for (int i = (int)greeting["i"]!; i > 0; i--)
            hash = SHA256.HashData(hash);
        Send("HELLO", $"'v':2,'wid':'faktory','pwdhash':'{Convert.ToHexStringLower(hash)}'");

        (string queue, string running) = (stage.Name("faktory"), stage.Name("faktory-running"));
        Send("ACK", PushAndFetch(queue, "succeeded", "'retry':3"));
        Send("FAIL", $"{PushAndFetch(queue, "failed", "'retry':-1")},'errtype':'Error','message':'rejected','backtrace':['a:1']");
        PushAndFetch(running, "reserved", "'reserve_for':3600");
        Push(queue, "scheduled", "'at':'2100-01-01T00:00:00Z'");
        Push(queue, "ready", "'priority':8,'custom':{'tenant':7,'unique_for':604800}");

        string Push(string to, string label, string fields)
        {
            string jid = $"'jid':'{stage.Name(label)}'";
            Send("PUSH", $"{jid},'queue':'{to}','jobtype':'{label}','args':['ada',1],{fields}");
            return jid;
        }

        string PushAndFetch(string to, string label, string fields)
        {
            string jid = Push(to, label, fields);
            if (Exchange($"FETCH {to}") is not ['$', not '-', ..] || reader.ReadLine() is null)
                throw new InvalidOperationException($"{to} has no job to fetch.");
            return jid;
        }

        void Send(string verb, string fields)
        {
            if (Exchange($"{verb} {Api.Json(fields)}") is not "+OK" and var response)
                throw new InvalidOperationException($"{verb} {fields} returned {response}");
        }

        string? Exchange(string line)
        {
            socket.GetStream().Write(Encoding.UTF8.GetBytes($"{line}\r\n"));
            return reader.ReadLine();
        }
    }
}
