namespace RaftQueue.Outbox;

/// <summary>
/// The SQL that creates the outbox tables, for use in a migration. <c>raftqueue_outbox</c> holds the jobs that the relay has not
/// forwarded yet, <c>raftqueue_outbox_failed</c> holds the jobs that the cluster rejected, with the reason, and
/// <c>raftqueue_outbox_lease</c> records which relay is active.
/// </summary>
public static class OutboxSchema
{
    /// <summary>The schema for PostgreSQL 13 and later.</summary>
    public const string PostgreSql = """
        create table raftqueue_outbox (
          id bigint generated always as identity primary key,
          job_key uuid not null default gen_random_uuid(),
          queue text not null,
          job text not null check (job::json is not null),
          created_at timestamptz not null default now()
        );
        create table raftqueue_outbox_failed (
          job_key uuid primary key,
          queue text not null,
          job text not null,
          created_at timestamptz not null,
          reason text not null,
          failed_at timestamptz not null default now()
        );
        create table raftqueue_outbox_lease (
          id int primary key,
          holder text not null,
          expires_at timestamptz not null
        );
        """;

    /// <summary>The schema for MariaDB 10.6 and later, and for MySQL 8.0.16 and later.</summary>
    public const string MySql = """
        create table raftqueue_outbox (
          id bigint not null auto_increment primary key,
          job_key varchar(36) character set ascii not null default (uuid()),
          queue varchar(128) character set ascii collate ascii_bin not null,
          job longtext character set utf8mb4 not null check (json_valid(job)),
          created_at timestamp(6) not null default current_timestamp(6)
        ) engine = InnoDB;
        create table raftqueue_outbox_failed (
          job_key varchar(36) character set ascii not null primary key,
          queue varchar(128) character set ascii collate ascii_bin not null,
          job longtext character set utf8mb4 not null,
          created_at timestamp(6) not null,
          reason text character set utf8mb4 not null,
          failed_at timestamp(6) not null default current_timestamp(6)
        ) engine = InnoDB;
        create table raftqueue_outbox_lease (
          id int not null primary key,
          holder text character set utf8mb4 not null,
          expires_at datetime(6) not null comment 'UTC'
        ) engine = InnoDB;
        """;
}
