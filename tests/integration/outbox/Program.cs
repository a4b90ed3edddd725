using System.Data.Common;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using MySqlConnector;
using Npgsql;
using RaftQueue.Client;
using RaftQueue.Orders;

// A sample shop that enqueues a job for each order. Usage:
//   Orders write|relay|busy-relay|check|test-queue|measure CONNECTION-STRING SERVERS [STOP-FILE SEED, or ROWS]
//   Orders health|start|stop|schema|tracing CONNECTION-STRING SERVERS
// Uses PostgreSQL if the connection string starts with "Host=", and MariaDB otherwise.
string connection = args[1];
bool isPostgreSql = connection.StartsWith("Host=", StringComparison.Ordinal);
await using DbDataSource database = isPostgreSql ? NpgsqlDataSource.Create(connection) : new MySqlDataSource(connection);
string[] servers = args[2].Split(',');
using var client = new RaftQueueClient([.. servers.Select(server => new Uri(server))]);
switch (args[0])
{
    case "write":
        await new Writer(database, isPostgreSql ? connection : null, client).RunAsync(args[3], int.Parse(args[4]));
        return 0;
    case "relay" or "busy-relay":
        HostApplicationBuilder builder = Host.CreateApplicationBuilder();
        builder.Services.AddRaftQueue(servers).AddRaftQueueOutbox(_ => database);
        if (args[0] == "busy-relay")
            builder.Services.AddHostedService(_ => new Readers(database));
        await builder.Build().RunAsync();
        return 0;
    case "check":
        return await new OutboxChecker(database, client).RunAsync() ? 0 : 1;
    case "test-queue":
        return await TestQueueRelay.RunAsync(database) ? 0 : 1;
    case "measure":
        await new Measurement(database, client).RunAsync(int.Parse(args[3]));
        return 0;
    default:
        await new HostedRelay(database, connection, servers, client).RunAsync(args[0]);
        return 0;
}
