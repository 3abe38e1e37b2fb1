#!/usr/bin/env bash
# Times `pg_basebackup` on the rows of `bulk_cost.ts`, and `pg_verifybackup` on its result. It needs Linux, PostgreSQL's
# programs on PATH, and a user other than root.
#
# bash tests/machine/sqlite/basebackup_cost.sh ROWS
set -euo pipefail
scratch=$(mktemp -d)
export PGHOST=$scratch PGDATA=$scratch/data PGDATABASE=postgres
trap 'pg_ctl stop --silent --mode immediate; rm -rf "$scratch"' EXIT
cd "$scratch"
initdb --data-checksums >/dev/null
pg_ctl start --silent --log log --options "-c listen_addresses= -c unix_socket_directories=$scratch -c autovacuum=off"
psql --quiet <<SQL
create table accounts (id bigint primary key, name text not null, cents bigint not null);
insert into accounts select i, 'customer ' || i, 1000000 from generate_series(1, 100000) as i;
create table entries as select i as id, 1 + i * 7919 % 100000 as account, i % 1000 as cents, 1800000000000 + i as time,
  repeat(md5(i::text), 2) as note from generate_series(1::bigint, ${1:-10000000}) as i;
alter table entries add primary key (id);
create index on entries (account);
checkpoint;
SQL

# In hundredths of a second, of the server's processes that have ended.
server_cpu() { sleep 1; sed 's/.*) //' "/proc/$(head -1 data/postmaster.pid)/stat" | awk '{ print $14 + $15 }'; }
before=$(server_cpu)
TIMEFORMAT='pg_basebackup: %R s, CPU time of the client %U + %S s'
time pg_basebackup --pgdata copy --checkpoint fast
echo "CPU time of the server: $((($(server_cpu) - before) * 10)) ms, for $(du -sm copy | cut -f1) MiB"
TIMEFORMAT='pg_verifybackup: %R s, CPU time %U + %S s'
time pg_verifybackup --quiet copy
