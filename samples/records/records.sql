-- Twenty records for Records.java to process, of which the first six are heavy.
create table if not exists records (id bigint primary key, heavy boolean not null, processed_by int);
insert into records select id, id <= 6 from generate_series(1, 20) id on conflict do nothing;
