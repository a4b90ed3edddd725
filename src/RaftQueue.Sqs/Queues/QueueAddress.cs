using System.Text;
using RaftQueue.Jobs;

namespace RaftQueue.Sqs.Queues;

/// <summary>Formats and parses SQS queue URLs and ARNs.</summary>
internal static class QueueAddress
{
    /// <summary>The placeholder AWS account id that appears in all queue URLs and ARNs.</summary>
    public const string Account = "000000000000";

    private const int ArnParts = 6;
    private const string ArnPrefix = "arn:aws:sqs:us-east-1:" + Account + ":";

    public static string Of(string baseAddress, string queue) => $"{baseAddress}/{Account}/{queue}";

    public static string ArnOf(string queue) => ArnPrefix + queue;

    /// <summary>Returns the queue name at the end of a queue URL.</summary>
    public static byte[] Parse(string address) => Checked(Uri.UnescapeDataString(address[(address.LastIndexOf('/') + 1)..]));

    /// <summary>Returns the queue name in an ARN. The name may contain colons.</summary>
    public static byte[] ParseArn(string arn) => Checked(NameInArn(arn));

    public static string NameInArn(string arn) => arn.Split(':', ArnParts)[^1];

    /// <summary>Validates a queue name and returns it in UTF-8.</summary>
    public static byte[] Checked(string name)
    {
        byte[] utf8 = Encoding.UTF8.GetBytes(name);
        return QueueName.IsValid(utf8)
            ? utf8
            : throw new SqsException(SqsError.Invalid("A queue name must have 1 to 128 characters from A-Z a-z 0-9 . _ : -"));
    }
}
