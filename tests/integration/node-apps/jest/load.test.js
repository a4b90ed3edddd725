const { RaftQueue, RequestFailedError } = require("raftqueue");

test("the package loads without configuration, and its errors are recognized", async () => {
  await expect(new RaftQueue().enqueue("not a name", {})).rejects.toBeInstanceOf(RequestFailedError);
});
