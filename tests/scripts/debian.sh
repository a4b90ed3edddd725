# Unpacks a Debian package into $scratch/debian, because installing it would start its service; source it after suite.sh.

unpack_package() { # unpack_package PACKAGE
  env -C "$scratch" apt-get download "$1" || { apt-get update -qq && env -C "$scratch" apt-get download "$1"; } || return 1
  dpkg-deb -x "$scratch/$1"_*.deb "$scratch/debian"
}
