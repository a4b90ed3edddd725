import os

# => Enqueued 0
server = os.environ["RAFTQUEUE_SERVER"]
secret = "the-secret-of-the-billing-web-token"
