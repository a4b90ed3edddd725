// An Aspire AppHost that runs a local RaftQueue node and the web application in samples/aspnet. It needs no Docker.
//   dotnet run --project samples/aspire/apphost [-- --QueueCommand PATH-OF-RAFTQUEUE --QueueData DIRECTORY]
IDistributedApplicationBuilder builder = DistributedApplication.CreateBuilder(args);

IResourceBuilder<RaftQueueResource> queue = builder.AddRaftQueue(
    "queue",
    command: builder.Configuration["QueueCommand"] ?? "raftqueue",
    dataDirectory: builder.Configuration["QueueData"] ?? ".raftqueue"
);

builder
    .AddProject<Projects.Exports>("exports")
    .WithHttpEndpoint()
    .WithHttpHealthCheck("/healthz")
    .WithReference(queue)
    .WaitFor(queue);

builder.Build().Run();
