#!/usr/bin/env bash
# Builds a minimal machine in the directory ROOT and becomes its systemd. It must run as process 1 of new pid, mount, network,
# UTS, IPC and cgroup namespaces. The machine shares the host's /usr, read-only, except for /usr/local. It cannot write to the
# kernel's settings, and it has no units that would configure the kernel.
#
# Usage: boot.sh ROOT HOSTNAME
set -euo pipefail
[ $$ -eq 1 ] || { echo "boot.sh must be process 1 of its own namespaces" >&2; exit 1; }
root="$1"
hostname "$2"
mount --bind "$root" "$root"
cd "$root"
mkdir -p dev etc/systemd/system home local/bin proc root run sys tmp units usr var/{lib,log,tmp}
chmod 755 .
chmod 1777 tmp var/tmp
for name in bin sbin lib lib64; do ln -sfn "usr/$name" "$name"; done
ln -sfn /run var/run
mount --bind -o ro /usr usr
mount --bind local usr/local

mount -t proc proc proc
mount --bind -o ro proc/sys proc/sys
mount -t sysfs -o ro sysfs sys
mount -t cgroup2 cgroup2 sys/fs/cgroup
mount -t tmpfs -o mode=755 tmpfs run
mount -t tmpfs -o mode=755 tmpfs dev
cp -a /dev/{null,zero,full,random,urandom,tty} dev
ln -s /proc/self/fd dev/fd
ln -s pts/ptmx dev/ptmx
touch dev/console

cp -rL /etc/{ld.so.cache,login.defs,os-release} etc
mkdir -p etc/ssl && cp /etc/ssl/openssl.cnf etc/ssl
if [ ! -e etc/machine-id ]; then # the first boot
  echo 'root:x:0:0::/root:/bin/bash' >etc/passwd
  echo 'root:x:0:' >etc/group
  tr -d - </proc/sys/kernel/random/uuid >etc/machine-id
fi

cp /usr/lib/systemd/system/systemd-journald.{service,socket} units
for target in sysinit basic network-online shutdown; do printf '[Unit]\nDefaultDependencies=no\n' >"units/$target.target"; done
printf '[Unit]\nWants=systemd-journald.service\nAfter=systemd-journald.service\n' >units/multi-user.target

mkdir .host
pivot_root . .host
umount --lazy /.host
rmdir /.host
mount --make-rshared / # systemd passes credentials to a service through mount propagation
exec env -i container=other SYSTEMD_UNIT_PATH=/etc/systemd/system:/units SYSTEMD_GENERATOR_PATH=/none \
  /usr/lib/systemd/systemd --unit=multi-user.target
