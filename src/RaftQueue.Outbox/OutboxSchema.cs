namespace RaftQueue.Outbox;

/// <summary>
/// The SQL that creates the outbox tables, for use in a migration. <c>raftqueue_outbox</c> holds the jobs that the cluster has
/// not accepted yet, <c>raftqueue_outbox_failed</c> holds the jobs whose unique key was taken, and
/// <c>raftqueue_outbox_lease</c> records which relay is active.
/// </summary>
public static class OutboxSchema
{
    /// <summary>Returns the SQL for PostgreSQL 13 and later.</summary>
    /// <param name="schema">The case-sensitive name of an existing schema, or null for the connection's default.</param>
    public static string PostgreSql(string? schema = null)
    {
        SqlDialect names = SqlDialect.PostgreSql with { Schema = schema };
        return $"""
            create table {names.Outbox} (
              id bigint generated always as identity primary key,
              job_key uuid not null default gen_random_uuid(),
              queue text not null,
              job text not null check (job::json is not null),
              created_at timestamptz not null default now(),
              hold text,
              error text
            );
            create index raftqueue_outbox_hold on {names.Outbox} (hold, id);
            create table {names.Failed} (
              job_key uuid primary key,
              queue text not null,
              job text not null,
              created_at timestamptz not null,
              reason text not null,
              failed_at timestamptz not null default now()
            );
            create table {names.Lease} (
              id int primary key,
              holder text not null,
              expires_at timestamptz not null
            );
            """;
    }

    /// <summary>Returns the SQL for MySQL 5.7 and later, and for MariaDB 10.6 and later.</summary>
    /// <param name="schema">The name of an existing database, or null for the connection's database.</param>
    public static string MySql(string? schema = null)
    {
        // A server executes the comments that name its version. MySQL 5.7 has no expressions as defaults, so the relay assigns
        // its keys, and it has no check constraints, so a generated column rejects invalid JSON.
        SqlDialect names = SqlDialect.MySql with { Schema = schema };
        return $"""
            create table {names.Outbox} (
              id bigint not null auto_increment primary key,
              job_key varchar(36) character set ascii /*!80013 default (uuid()) */ /*M! default (uuid()) */,
              queue varchar(128) character set ascii collate ascii_bin not null,
              job longtext character set utf8mb4 not null /*M! check (json_valid(job)) */,
              /*!50708 json_depth int as (json_depth(job)) stored, */
              created_at timestamp(6) not null default current_timestamp(6),
              hold varchar(36) character set ascii collate ascii_bin,
              error text character set utf8mb4,
              index raftqueue_outbox_hold (hold, id)
            ) engine = InnoDB;
            create table {names.Failed} (
              job_key varchar(36) character set ascii not null primary key,
              queue varchar(128) character set ascii collate ascii_bin not null,
              job longtext character set utf8mb4 not null,
              created_at timestamp(6) not null default current_timestamp(6),
              reason text character set utf8mb4 not null,
              failed_at timestamp(6) not null default current_timestamp(6)
            ) engine = InnoDB;
            create table {names.Lease} (
              id int not null primary key,
              holder text character set utf8mb4 not null,
              expires_at datetime(6) not null comment 'UTC'
            ) engine = InnoDB;
            """;
    }
}
