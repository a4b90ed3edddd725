# Makes prometheus and promtool available to a suite; source it after suite.sh.

unpack_package() { # unpack_package PACKAGE
  env -C "$scratch" apt-get download "$1" || { apt-get update -qq && env -C "$scratch" apt-get download "$1"; } || return 1
  dpkg-deb -x "$scratch/$1"_*.deb "$scratch/debian"
}

# If the programs are not on the PATH, this unpacks Debian's packages, because installing them would start a service on port 9090.
require_prometheus() {
  local program
  export PATH="$PATH:$scratch/debian/usr/bin"
  for program in prometheus promtool; do # Newer Debian releases have a separate package for promtool.
    command -v "$program" >/dev/null || unpack_package "$program" >"$scratch/unpack.log" 2>&1 ||
      abort "$program is available" "$scratch/unpack.log"
  done
}
