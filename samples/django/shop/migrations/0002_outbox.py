from django.db import migrations

# The output of `raftqueue relay --print-schema postgres`.
SCHEMA = """
create table raftqueue_outbox (
  id bigint generated always as identity primary key,
  job_key uuid not null default gen_random_uuid(),
  queue text not null,
  job text not null check (job::json is not null),
  created_at timestamptz not null default now(),
  hold text,
  error text
);
create index raftqueue_outbox_hold on raftqueue_outbox (hold, id);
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
"""


class Migration(migrations.Migration):
    dependencies = (("shop", "0001_initial"),)
    operations = (migrations.RunSQL(SCHEMA, "drop table raftqueue_outbox, raftqueue_outbox_failed, raftqueue_outbox_lease"),)
