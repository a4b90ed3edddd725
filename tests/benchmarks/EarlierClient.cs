// Lets the workloads compile against commits in which the client was one class in one namespace.
global using JobInfo = RaftQueue.Client.Job;

namespace RaftQueue.Client
{
    internal static class EarlierClient
    {
        extension(RaftQueueClient client)
        {
            public RaftQueueClient Administration => client;

            public RaftQueueClient Leases => client;
        }
    }

    namespace Administration { }

    namespace Leases { }

    namespace Workers { }
}
