#!/usr/bin/env bash
# Runs a Kubernetes cluster of one machine, with all its files in DIRECTORY. It must run as process 1 of new pid, mount, network,
# UTS, IPC and cgroup namespaces. The kernel's global settings are read-only for it.
#
# Usage: boot.sh DIRECTORY
set -euo pipefail
[ $$ -eq 1 ] || { echo "boot.sh must be process 1 of its own namespaces" >&2; exit 1; }
here="$(dirname "$(realpath "$0")")"
cd "$1"
root="$PWD"
address=10.0.0.1
server="https://$address:6443"

start() { "$@" >"logs/${1##*/}.log" 2>&1 & } # start COMMAND…

isolate() {
  local setting target type options
  hostname machine
  mount -t tmpfs tmpfs /run
  mount --bind lib /var/lib
  mount --bind logs /var/log
  printf 'nameserver %s\nsearch cluster.local\n' "$address" >resolv.conf
  mount --bind resolv.conf /etc/resolv.conf

  # A new mount of a cgroup hierarchy shows only the cgroup of this namespace.
  findmnt -rn -t cgroup,cgroup2 -o TARGET,FSTYPE,FS-OPTIONS >cgroups
  while read -r target type options; do
    umount "$target"
    mount -t "$type" -o "$(sed 's/,release_agent=[^,]*//' <<<"$options")" "$type" "$target"
  done <cgroups
  if [ -e /sys/fs/cgroup/cgroup.controllers ]; then # cgroup2 delegates controllers only from a cgroup without processes
    mkdir /sys/fs/cgroup/init
    echo 1 >/sys/fs/cgroup/init/cgroup.procs
  fi

  # The kubelet requires these values, which are global. It sees plain files instead.
  for target in vm kernel; do mount --bind -o ro "/proc/sys/$target" "/proc/sys/$target"; done
  for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
    kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
    target="$(mktemp -p /run)"
    echo "${setting#*=}" >"$target"
    mount --bind "$target" "/proc/sys/${setting%=*}"
  done
  mount --make-rshared /

  ip link set lo up
  ip link add pods address 02:00:00:00:00:01 type bridge
  ip address add "$address/24" dev pods
  ip link set pods up
  ip route add default dev pods
}

start_control_plane() {
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=kubernetes \
    -addext "subjectAltName=IP:$address" -keyout server.key -out server.crt
  echo 'test-token,admin,admin,system:masters' >tokens.csv
  cat >kubeconfig <<END
apiVersion: v1
kind: Config
clusters: [{ name: test, cluster: { server: "$server", certificate-authority: "$root/server.crt" } }]
users: [{ name: test, user: { token: test-token } }]
contexts: [{ name: test, context: { cluster: test, user: test } }]
current-context: test
END
  start etcd --data-dir /run/etcd
  start kube-apiserver --etcd-servers http://127.0.0.1:2379 --advertise-address "$address" --token-auth-file tokens.csv \
    --tls-cert-file server.crt --tls-private-key-file server.key --service-cluster-ip-range 10.1.0.0/24 \
    --service-account-key-file server.crt --service-account-signing-key-file server.key --service-account-issuer "$server" \
    --kubelet-preferred-address-types InternalIP
  until curl -fs -o /dev/null --cacert server.crt -H 'Authorization: Bearer test-token' "$server/readyz"; do sleep 0.3; done
  start kube-controller-manager --kubeconfig kubeconfig --leader-elect=false --secure-port 0 --flex-volume-plugin-dir /run/flex
  start kube-scheduler --kubeconfig kubeconfig --leader-elect=false --secure-port 0
  start /usr/bin/python3 "$here/dns.py" "$address" "$server" server.crt test-token
}

start_containerd() {
  mkdir -p cni
  cat >cni/pods.conflist <<END
{ "cniVersion": "1.0.0", "name": "pods", "plugins": [{ "type": "bridge", "bridge": "pods", "hairpinMode": true,
  "ipam": { "type": "host-local", "subnet": "10.0.0.0/24", "routes": [{ "dst": "0.0.0.0/0" }] } }] }
END
  cat >containerd.toml <<END
version = 2
disabled_plugins = ["io.containerd.internal.v1.opt"]
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "localhost/pause:1"
  restrict_oom_score_adj = true
  disable_apparmor = true
  cni = { bin_dir = "/usr/lib/cni", conf_dir = "$root/cni" }
END
  start containerd --config containerd.toml
  { until [ -S /run/containerd/containerd.sock ]; do sleep 0.1; done; ctr --namespace k8s.io image import images.tar; } &
  import=$!
}

start_node() {
  cat >kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: { anonymous: { enabled: true }, webhook: { enabled: false } }
authorization: { mode: AlwaysAllow }
clusterDNS: [$address]
clusterDomain: cluster.local
failCgroupV1: false
failSwapOn: false
oomScoreAdj: 0
protectKernelDefaults: true
makeIPTablesUtilChains: false
volumePluginDir: /run/flex
# The host's disk usage must not evict pods or delete the images.
evictionHard: { memory.available: 1Mi }
imageGCHighThresholdPercent: 100
END
  wait "$import"
  start kubelet --config kubelet.yaml --kubeconfig kubeconfig --node-ip "$address"
  start kube-proxy --kubeconfig kubeconfig --oom-score-adj 0 --conntrack-max-per-core 0 \
    --conntrack-tcp-timeout-established 0 --conntrack-tcp-timeout-close-wait 0
}

mkdir -p lib logs
isolate
start_containerd
start_control_plane
start_node
touch started
wait
