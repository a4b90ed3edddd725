// The checks of celery/actions.py with the AWS SDK for JavaScript, which uses the newer of the two SQS protocols.
const { isDeepStrictEqual } = require("node:util");
const { setTimeout: pause } = require("node:timers/promises");
const { SQS } = require("@aws-sdk/client-sqs");

const sqs = new SQS({
  endpoint: `http://${process.env.NODE}`,
  region: "none",
  credentials: { accessKeyId: "any", secretAccessKey: "any" },
});

async function check(name, find, expected) {
  const end = Date.now() + 10_000;
  let found = await find();
  while (!isDeepStrictEqual(found, expected) && Date.now() < end) {
    await pause(100);
    found = await find();
  }
  console.log(isDeepStrictEqual(found, expected) ? "ok" : "wrong", name);
}

(async () => {
  const queue = {
    QueueUrl: (await sqs.createQueue({ QueueName: "js", Attributes: { VisibilityTimeout: "60" }, tags: { team: "mail" } }))
      .QueueUrl,
  };
  const attribute = (name) => async () => (await sqs.getQueueAttributes({ ...queue, AttributeNames: [name] })).Attributes[name];
  const receive = async (more) =>
    (await sqs.receiveMessage({ ...queue, MaxNumberOfMessages: 10, WaitTimeSeconds: 2, ...more })).Messages ?? [];
  const entries = (messages, more) =>
    messages.map((message, i) => ({ Id: `${i}`, ReceiptHandle: message.ReceiptHandle, ...more }));
  const tags = async () => (await sqs.listQueueTags(queue)).Tags;
  const bodies = (messages) => () => messages.map((message) => message.Body).sort();

  await check("CreateQueue", attribute("VisibilityTimeout"), "60");
  await check("GetQueueUrl", async () => (await sqs.getQueueUrl({ QueueName: "js" })).QueueUrl, queue.QueueUrl);
  await check("ListQueues", async () => (await sqs.listQueues({ QueueNamePrefix: "j" })).QueueUrls, [queue.QueueUrl]);
  await check("GetQueueAttributes", attribute("QueueArn"), "arn:aws:sqs:us-east-1:000000000000:js");
  await sqs.setQueueAttributes({ ...queue, Attributes: { VisibilityTimeout: "50" } });
  await check("SetQueueAttributes", attribute("VisibilityTimeout"), "50");
  await sqs.tagQueue({ ...queue, Tags: { cost: "7" } });
  await check("TagQueue, ListQueueTags", tags, { team: "mail", cost: "7" });
  await sqs.untagQueue({ ...queue, TagKeys: ["team"] });
  await check("UntagQueue", tags, { cost: "7" });

  const colour = { colour: { DataType: "String", StringValue: "blue" } };
  const sent = await sqs.sendMessage({ ...queue, MessageBody: "one", MessageAttributes: colour });
  const [message] = await receive({ MessageAttributeNames: ["All"], MessageSystemAttributeNames: ["ApproximateReceiveCount"] });
  await check("SendMessage", () => [message.MessageId, message.MD5OfMessageAttributes], [
    sent.MessageId,
    sent.MD5OfMessageAttributes,
  ]);
  await check("ReceiveMessage", () => [message.Body, message.MessageAttributes, message.Attributes], [
    "one",
    colour,
    { ApproximateReceiveCount: "1" },
  ]);
  await sqs.changeMessageVisibility({ ...queue, ReceiptHandle: message.ReceiptHandle, VisibilityTimeout: 0 });
  const again = await receive();
  await check("ChangeMessageVisibility", () => again.map((one) => one.MessageId), [sent.MessageId]);
  await sqs.deleteMessage({ ...queue, ReceiptHandle: again[0].ReceiptHandle });
  await check("DeleteMessage", attribute("ApproximateNumberOfMessagesNotVisible"), "0");

  const numbers = Array.from({ length: 10 }, (_, i) => `number ${i}`);
  await sqs.sendMessageBatch({ ...queue, Entries: numbers.map((body, i) => ({ Id: `${i}`, MessageBody: body })) });
  let batch = await receive();
  await check("SendMessageBatch", bodies(batch), numbers);
  await sqs.changeMessageVisibilityBatch({ ...queue, Entries: entries(batch, { VisibilityTimeout: 0 }) });
  batch = await receive();
  await check("ChangeMessageVisibilityBatch", bodies(batch), numbers);
  await sqs.deleteMessageBatch({ ...queue, Entries: entries(batch) });
  await check("DeleteMessageBatch", attribute("ApproximateNumberOfMessagesNotVisible"), "0");

  await check("ListDeadLetterSourceQueues", async () => (await sqs.listDeadLetterSourceQueues(queue)).queueUrls, []);

  await sqs.sendMessage({ ...queue, MessageBody: "left over" });
  await sqs.purgeQueue(queue);
  await check("PurgeQueue", attribute("ApproximateNumberOfMessages"), "0");
  await sqs.deleteQueue(queue);
  await check("DeleteQueue", async () => (await sqs.listQueues({ QueueNamePrefix: "js" })).QueueUrls ?? [], []);
})();
