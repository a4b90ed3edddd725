# Source this after suite.sh. Runs a private instance of Debian's PostgreSQL or MariaDB on loopback, with its data under $scratch.
# A script that calls start_database must stop $database_pid in its clean_up.
database_pid=""
postgres_bin="$(printf '%s\n' /usr/lib/postgresql/*/bin | tail -1)" # the psql on the PATH is a slow Perl wrapper

launch_database() { # launch_database postgres|mysql PORT
  local user="$1" data="$scratch/$1" as=()
  [ "$(id -u)" -ne 0 ] || as=(setpriv --reuid "$user" --regid "$user" --init-groups) # neither server runs as root
  if [ "$user" = postgres ]; then
    [ -e "$data/PG_VERSION" ] || "${as[@]}" "$postgres_bin/initdb" -D "$data" -A trust -U shop >"$scratch/initdb.log" 2>&1
    "${as[@]}" "$postgres_bin/postgres" -D "$data" -p "$2" -c listen_addresses=127.0.0.1 -c unix_socket_directories= \
      >>"$scratch/postgres.log" 2>&1 &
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
