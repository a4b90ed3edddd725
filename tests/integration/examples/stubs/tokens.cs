// => Enqueued 0
string server = builder.Configuration["RAFTQUEUE_SERVER"]!;
string secret = "the-secret-of-the-billing-web-token";
