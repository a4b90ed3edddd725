-- Books amounts to an account, and announces each booking in the same transaction. See docs/use-cases.md.
create table if not exists accounts (name text primary key, balance bigint not null);

create or replace procedure book(account text, amount bigint) language sql as $$
  -- This locks the account's row until the transaction ends, so an account's messages are numbered in commit order.
  insert into accounts values (account, amount)
    on conflict (name) do update set balance = accounts.balance + amount;

  insert into raftqueue_outbox (queue, job)
    values ('bookings', json_build_object('group', account, 'payload', json_build_object('amount', amount)));
$$;

begin; call book('ada', 50); commit;
begin; call book('ada', -999); rollback;
begin; call book('ada', -20); commit;
