# Source this after suite.sh. Runs a private instance of Debian's PostgreSQL or MariaDB on loopback, with its data under $scratch.
# A script that calls start_database must stop $database_pid in its clean_up.
# If RAFTQUEUE_MYSQLD is the path of MySQL's server, that runs instead of MariaDB.
database_pid=""
pgbouncer_pid=""
postgres_bin="$(printf '%s\n' /usr/lib/postgresql/*/bin | tail -1)" # the psql on the PATH is a slow Perl wrapper

launch_database() { # launch_database postgres|mysql PORT
  local user="$1" data="$scratch/$1" as=()
  [ "$(id -u)" -ne 0 ] || as=(setpriv --reuid "$user" --regid "$user" --init-groups) # neither server runs as root
  if [ "$user" = postgres ]; then
    [ -e "$data/PG_VERSION" ] || "${as[@]}" "$postgres_bin/initdb" -D "$data" -A trust -U shop >"$scratch/initdb.log" 2>&1
    "${as[@]}" "$postgres_bin/postgres" -D "$data" -p "$2" -c listen_addresses=127.0.0.1 -c unix_socket_directories= \
      >>"$scratch/postgres.log" 2>&1 &
  elif [ -n "${RAFTQUEUE_MYSQLD:-}" ]; then
    echo "create database if not exists test;" >"$scratch/init.sql"
    [ -e "$data/mysql" ] ||
      "${as[@]}" "$RAFTQUEUE_MYSQLD" --no-defaults --datadir="$data" --initialize-insecure >"$scratch/initdb.log" 2>&1
    "${as[@]}" "$RAFTQUEUE_MYSQLD" --no-defaults --datadir="$data" --port="$2" --bind-address=127.0.0.1 --socket="$data/socket" \
      --loose-mysqlx=OFF --init-file="$scratch/init.sql" >>"$scratch/mysql.log" 2>&1 &
  else
    [ -e "$data/mysql" ] || "${as[@]}" mariadb-install-db --no-defaults --datadir="$data" \
      --auth-root-authentication-method=normal >"$scratch/initdb.log" 2>&1
    "${as[@]}" mariadbd --no-defaults --datadir="$data" --port="$2" --bind-address=127.0.0.1 --socket="$data/socket" \
      >>"$scratch/mysql.log" 2>&1 &
  fi
  database_pid=$!
}

sql() { # sql postgres|mysql PORT [STATEMENTS]: without STATEMENTS, executes each line of standard input as it arrives
  if [ "$1" = postgres ]; then
    "$postgres_bin/psql" -qAt -v ON_ERROR_STOP=1 "postgres://shop@127.0.0.1:$2/postgres" ${3:+-c "$3"}
  else
    mariadb --no-defaults -N -h 127.0.0.1 -P "$2" -u root -D test ${3:+-e "$3"}
  fi
}

# Relaunches the server if it has exited, which happens while a killed predecessor still holds the data files.
database_responds() { # database_responds postgres|mysql PORT
  kill -0 "$database_pid" 2>/dev/null || launch_database "$@"
  sql "$@" "select 1" >"$scratch/sql.log" 2>&1
}

# On first use, initializes the data directory with an empty database and a user without a password.
start_database() { # start_database postgres|mysql PORT
  chmod 711 "$scratch"
  mkdir -p "$scratch/$1"
  [ "$(id -u)" -ne 0 ] || chown "$1" "$scratch/$1"
  launch_database "$@"
  await 60 database_responds "$@"
}

# Runs PgBouncer in transaction mode in front of PostgreSQL. All clients of the database "single" share one server connection.
# A script that calls this function must stop $pgbouncer_pid in its clean_up.
start_pgbouncer() { # start_pgbouncer PORT DATABASE-PORT
  local as=()
  [ "$(id -u)" -ne 0 ] || as=(setpriv --reuid postgres --regid postgres --init-groups)
  cat >"$scratch/pgbouncer.ini" <<END
[databases]
postgres = host=127.0.0.1 port=$2 user=shop
single = host=127.0.0.1 port=$2 user=shop dbname=postgres pool_size=1
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = $1
unix_socket_dir =
auth_type = any
pool_mode = transaction
server_round_robin = 1
server_login_retry = 0.2
END
  "${as[@]}" /usr/sbin/pgbouncer "$scratch/pgbouncer.ini" >"$scratch/pgbouncer.log" 2>&1 &
  # shellcheck disable=SC2034 # read by the suites that start PgBouncer
  pgbouncer_pid=$!
  await 20 sql postgres "$1" "select 1" >"$scratch/sql.log" 2>&1
}
