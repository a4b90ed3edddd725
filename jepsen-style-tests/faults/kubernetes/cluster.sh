# Creates a Kubernetes cluster with a real kubelet in its own namespaces and cgroups. Source it after suite.sh, and call
# remove_cluster before exiting.
tools="${RAFTQUEUE_KUBERNETES_PREFIX:-$scratch/conda}"
machine="$scratch/machine"
cgroups=()
unshare_pid=""
init_pid=""

# Runs a command on the cluster's machine, in the directory in which the guide's commands run.
on_machine() {
  nsenter -t "$init_pid" --net --mount --pid env -i -C "$scratch/work" PATH="$scratch/bin:$PATH" HOME="$scratch" \
    KUBECONFIG="$machine/kubeconfig" "$@"
}

kube() { on_machine kubectl --namespace raftqueue "$@"; }

install_tools() {
  [ -x "$tools/bin/kubelet" ] ||
    micromamba create -y -q -p "$tools" --override-channels -c conda-forge kubernetes-{server,node,client}=1.34.3 \
      etcd=3.4.16 kubernetes-helm=4.2.0 || return 1
  mkdir -p "$scratch/bin"
  ln -s "$tools"/bin/{etcd,helm,kubectl,kubelet,kube-{apiserver,controller-manager,scheduler,proxy}} "$scratch/bin"
}

rclone_image="$(sed -n 's/^ *rcloneImage: //p' cluster-config/helm/raftqueue/values.yaml)"

install_rclone() {
  micromamba create -y -q -p "$scratch/rclone" --override-channels -c conda-forge "rclone=${rclone_image#*:}" &&
    ln -s "$scratch/rclone/bin/rclone" "$scratch/bin"
}

# Writes two images with the same files. The first has the paths, user and entry point of the Dockerfile's image, and the host's
# libraries instead of a base image. The second only sleeps, to hold the namespaces of a pod. It also stands in for the image of
# rclone, if that is installed.
build_images() { # build_images EXECUTABLE IMAGE: also tags the image as IMAGE-next
  local root="$scratch/image/root" programs=(/bin/{sh,sleep,cat,date,mv,rm,setsid}) layer
  mkdir -p "$root"/{opt/raftqueue,var/lib/raftqueue} "$machine"
  cp "$1" "$root/opt/raftqueue/raftqueue"
  programs+=("$(ldd "$(command -v openssl)" | awk '/libssl/ { print $3 }')")
  { printf '%s\n' "${programs[@]}"; ldd "$1" "${programs[@]}" | grep -oP '/\S+(?= \(0x)'; } | sort -u |
    xargs cp --dereference --parents --target-directory "$root" || return 1
  [ ! -e "$scratch/bin/rclone" ] || cp "$scratch/bin/rclone" "$root/bin" || return 1
  chmod -R a+rX "$root"
  (
    cd "$scratch/image" && tar -C root -cf layer.tar . || exit 1
    layer="sha256:$(sha256sum layer.tar | cut -d' ' -f1)"
    configuration() { # configuration ENTRY-POINT
      jq -n --arg layer "$layer" --arg architecture "$(dpkg --print-architecture)" --argjson entry "$1" \
        '{ os: "linux", $architecture, rootfs: { type: "layers", diff_ids: [$layer] },
           config: { User: "1654:1654", Env: ["PATH=/bin"], Entrypoint: $entry } }'
    }
    configuration '["/opt/raftqueue/raftqueue"]' >raftqueue.json
    configuration '["/bin/sleep", "infinity"]' >pause.json
    jq -n --arg image "$2" --arg rclone "$rclone_image" '[{ Config: "raftqueue.json", RepoTags: [$image + ("", "-next")] },
      { Config: "pause.json", RepoTags: ["localhost/pause:1", $rclone] }] | map(.Layers = ["layer.tar"])' >manifest.json
    tar -cf "$machine/images.tar" ./*.json layer.tar --transform 's,^\./,,'
  )
}

# Creates a cgroup in every hierarchy. In version 1, it is a child of this process's cgroup, whose limits then still apply.
create_cgroups() {
  local target type options controllers path cgroup
  while read -r target type options; do
    cgroup="$target"
    while IFS=: read -r _ controllers path; do
      [[ $type != cgroup || ,$options, != *,$controllers,* ]] || cgroup="$target${path%/}"
    done </proc/self/cgroup
    cgroup+="/raftqueue-test-$$"
    mkdir "$cgroup" || return 1
    cgroups+=("$cgroup")
    [[ ,$options, != *,cpuset,* ]] || cp "$cgroup"/../cpuset.{cpus,mems} "$cgroup" || return 1
  done < <(findmnt -rn -t cgroup,cgroup2 -o TARGET,FSTYPE,FS-OPTIONS)
}

has_booted() { [ -e "$machine/started" ] || ! kill -0 "$unshare_pid" 2>/dev/null; }

create_cluster() {
  mkdir -p "$scratch/work" && create_cgroups || return 1
  env -i PATH="$scratch/bin:$PATH" setsid sh -ec 'for cgroup in $0; do echo $$ >"$cgroup/cgroup.procs"; done
    exec unshare --pid --mount-proc --net --uts --ipc --cgroup --kill-child "$@"' \
    "${cgroups[*]}" jepsen-style-tests/faults/kubernetes/boot.sh "$machine" >"$scratch/boot.log" 2>&1 &
  unshare_pid=$!
  await 300 has_booted && init_pid="$(pgrep -P "$unshare_pid")" &&
    on_machine kubectl wait node/machine --for create --timeout 300s >>"$scratch/boot.log" 2>&1 &&
    on_machine kubectl wait node/machine --for condition=Ready --timeout 300s >>"$scratch/boot.log" 2>&1
}

# A volume is usable while the machine has the label volume-NAME. Without the label, its pod cannot be scheduled, as if the
# volume's machine were down.
create_volume() { # create_volume NAME CLAIM
  mkdir -p "$machine/volumes/$1/lost+found"
  kube label node machine "volume-$1=" && kube create --filename - <<END
apiVersion: v1
kind: PersistentVolume
metadata: { name: volume-$1 }
spec:
  capacity: { storage: 10Gi }
  accessModes: [ReadWriteOnce]
  local: { path: "$machine/volumes/$1" }
  claimRef: { namespace: raftqueue, name: $2 }
  nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions: [{ key: volume-$1, operator: Exists }] }] } }
END
}

remove_cgroup() { find "$1" -depth -type d -delete 2>/dev/null; }

remove_cluster() {
  local cgroup
  [ -z "$unshare_pid" ] || { kill -9 "$unshare_pid" && wait "$unshare_pid"; } 2>/dev/null
  for cgroup in "${cgroups[@]}"; do await 60 remove_cgroup "$cgroup" || echo "could not remove $cgroup"; done
}
