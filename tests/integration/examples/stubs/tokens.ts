// => Enqueued 0
const server = process.env.RAFTQUEUE_SERVER!;
const secret = "the-secret-of-the-billing-web-token";
