"""Calls every supported SQS action through boto3 and prints one line for each: "ok NAME" or "wrong NAME"."""

import json
import os
import time

import boto3

sqs = boto3.client(
    "sqs", endpoint_url=f"http://{os.environ['NODE']}", region_name="none", aws_access_key_id="any", aws_secret_access_key="any"
)
queue = {
    "QueueUrl": sqs.create_queue(QueueName="boto3", Attributes={"VisibilityTimeout": "60"}, tags={"team": "mail"})["QueueUrl"]
}


def check(name, condition):
    """Retries for up to 10 s, because a node reports queues from its local state, which may be slightly stale."""
    end = time.monotonic() + 10
    while not condition() and time.monotonic() < end:
        time.sleep(0.1)
    print("ok" if condition() else "wrong", name, flush=True)


def receive(**more):
    return sqs.receive_message(**queue, MaxNumberOfMessages=10, WaitTimeSeconds=2, **more).get("Messages", [])


def attribute(name):
    return sqs.get_queue_attributes(**queue, AttributeNames=[name])["Attributes"][name]


def entries(messages, **more):
    return [{"Id": str(i), "ReceiptHandle": message["ReceiptHandle"], **more} for i, message in enumerate(messages)]


check("CreateQueue", lambda: attribute("VisibilityTimeout") == "60")
check("GetQueueUrl", lambda: sqs.get_queue_url(QueueName="boto3")["QueueUrl"] == queue["QueueUrl"])
check("ListQueues", lambda: sqs.list_queues(QueueNamePrefix="bot").get("QueueUrls") == [queue["QueueUrl"]])
check("GetQueueAttributes", lambda: attribute("QueueArn").endswith(":boto3"))
sqs.set_queue_attributes(**queue, Attributes={"VisibilityTimeout": "50"})
check("SetQueueAttributes", lambda: attribute("VisibilityTimeout") == "50")
sqs.tag_queue(**queue, Tags={"cost": "7"})
check("TagQueue, ListQueueTags", lambda: sqs.list_queue_tags(**queue)["Tags"] == {"team": "mail", "cost": "7"})
sqs.untag_queue(**queue, TagKeys=["team"])
check("UntagQueue", lambda: sqs.list_queue_tags(**queue)["Tags"] == {"cost": "7"})

colour = {"colour": {"DataType": "String", "StringValue": "blue"}}
sent = sqs.send_message(**queue, MessageBody="one", MessageAttributes=colour)
message = receive(MessageAttributeNames=["All"], AttributeNames=["ApproximateReceiveCount"])[0]
check(
    "SendMessage",
    lambda: (message["MessageId"], message["MD5OfMessageAttributes"]) == (sent["MessageId"], sent["MD5OfMessageAttributes"]),
)
check(
    "ReceiveMessage",
    lambda: (
        (message["Body"], message["MessageAttributes"], message["Attributes"])
        == ("one", colour, {"ApproximateReceiveCount": "1"})
    ),
)
sqs.change_message_visibility(**queue, ReceiptHandle=message["ReceiptHandle"], VisibilityTimeout=0)
again = receive()
check("ChangeMessageVisibility", lambda: [one["MessageId"] for one in again] == [sent["MessageId"]])
sqs.delete_message(**queue, ReceiptHandle=again[0]["ReceiptHandle"])
check("DeleteMessage", lambda: attribute("ApproximateNumberOfMessagesNotVisible") == "0")

numbers = [f"number {i}" for i in range(10)]
sqs.send_message_batch(**queue, Entries=[{"Id": body[-1], "MessageBody": body} for body in numbers])
batch = receive()
check("SendMessageBatch", lambda: [one["Body"] for one in batch] == numbers)
sqs.change_message_visibility_batch(**queue, Entries=entries(batch, VisibilityTimeout=0))
batch = receive()
check("ChangeMessageVisibilityBatch", lambda: sorted(one["Body"] for one in batch) == numbers)
sqs.delete_message_batch(**queue, Entries=entries(batch))
check("DeleteMessageBatch", lambda: attribute("ApproximateNumberOfMessagesNotVisible") == "0")

redrive = json.dumps({"deadLetterTargetArn": attribute("QueueArn"), "maxReceiveCount": 3}, separators=(",", ":"))
source = sqs.create_queue(QueueName="source-of-boto3", Attributes={"RedrivePolicy": redrive})["QueueUrl"]
check("ListDeadLetterSourceQueues", lambda: sqs.list_dead_letter_source_queues(**queue)["queueUrls"] == [source])

sqs.send_message(**queue, MessageBody="left over")
sqs.purge_queue(**queue)
check("PurgeQueue", lambda: attribute("ApproximateNumberOfMessages") == "0")
sqs.delete_queue(**queue)
check("DeleteQueue", lambda: not sqs.list_queues(QueueNamePrefix="boto3").get("QueueUrls"))
