# Makes prometheus and promtool available to a suite; source it after suite.sh.

. tests/scripts/debian.sh

# If the programs are not on the PATH, this unpacks Debian's packages, because installing them would start a service on port 9090.
require_prometheus() {
  local program
  export PATH="$PATH:$scratch/debian/usr/bin"
  for program in prometheus promtool; do # Newer Debian releases have a separate package for promtool.
    command -v "$program" >/dev/null || unpack_package "$program" >"$scratch/unpack.log" 2>&1 ||
      abort "$program is available" "$scratch/unpack.log"
  done
}
