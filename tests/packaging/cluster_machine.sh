#!/usr/bin/env bash
# cluster_machine.sh ROLE [CGROUP...]: boots one machine in the namespaces that cluster.py has made.
# The working folder is the machine's disk. ADDRESS is its address, WORK the folder of all machines.
set -euo pipefail

# Containers get cgroups below those of the machine, which are below those of the test.
if (($# > 1)); then
    for group in "${@:2}"; do echo $$ >"$group/cgroup.procs"; done
    CGROUPS=${*:2} exec unshare --cgroup "$0" "$1"
fi

# Only WORK and the sysctls of this network stay writable.
protect_the_host() {
    mount --bind "$WORK" "$WORK"
    cd "$PWD"
    mount -o remount,bind,ro /
    mkdir lib
    mount --bind lib /var/lib
    mount -t tmpfs tmpfs /run
    mount -t tmpfs tmpfs /var/log
    mount --bind /proc/sys/net /proc/sys/net
    mount --rbind /proc/sys /proc/sys
    mount -o remount,bind,ro /proc/sys
    mount -t sysfs -o ro sysfs /sys
}

prepare_for_containers() {
    local group name
    mount -t tmpfs tmpfs /sys/fs/cgroup
    for group in $CGROUPS; do
        name=${group#/sys/fs/cgroup/}
        name=${name%%/*}
        mkdir "/sys/fs/cgroup/$name"
        mount -t cgroup -o "${name/systemd/none,name=systemd}" cgroup "/sys/fs/cgroup/$name"
    done
    mount --make-rshared /
    echo 1 >/proc/sys/net/ipv4/ip_forward
}

# The kubelet would set these for the whole kernel. It finds copies with its values instead.
copy_sysctls() {
    local setting copy
    for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
        kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
        copy=$(mktemp -p /run)
        echo "${setting#*=}" >"$copy"
        mount --bind "$copy" "/proc/sys/${setting%=*}"
    done
}

boot_control() {
    openssl genrsa -out key 2048
    etcd --unsafe-no-fsync &>etcd.log &
    kube-apiserver --etcd-servers=http://127.0.0.1:2379 --cert-dir=. --allow-privileged \
        --advertise-address="$ADDRESS" --token-auth-file="$WORK/tokens" \
        --service-cluster-ip-range=10.96.0.0/16 --kubelet-preferred-address-types=InternalIP \
        --service-account-issuer=test --service-account-key-file=key \
        --service-account-signing-key-file=key &>apiserver.log &
    until kubectl get --raw /readyz &>/dev/null; do sleep 1; done
    kube-controller-manager --kubeconfig="$KUBECONFIG" --leader-elect=false --secure-port=0 \
        --root-ca-file=apiserver.crt --service-account-private-key-file=key \
        --flex-volume-plugin-dir="$PWD/plugins" &>controllers.log &
    kube-scheduler --kubeconfig="$KUBECONFIG" --leader-elect=false --secure-port=0 &>scheduler.log &
}

boot_workstation() {
    prepare_for_containers
    # Without this key, Docker 20.10 writes to /etc/docker.
    echo '{"deprecated-key-path": "/run/key.json"}' >daemon.json
    dockerd --config-file daemon.json --oom-score-adjust 0 --dns 127.0.0.1 &>dockerd.log &
}

configure_node() {
    mkdir cni
    cat >cni/10-pods.conflist <<END
{"cniVersion": "1.0.0", "name": "pods", "plugins": [{
  "type": "bridge", "bridge": "cni0", "isDefaultGateway": true, "hairpinMode": true,
  "ipam": {"type": "host-local", "subnet": "10.244.${ADDRESS##*.}.0/24", "dataDir": "/run/ipam"}}]}
END
    cat >containerd.toml <<END
version = 2
disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.snapshotter.v1.aufs",
  "io.containerd.snapshotter.v1.btrfs", "io.containerd.snapshotter.v1.devmapper",
  "io.containerd.snapshotter.v1.zfs"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/pause:1"
restrict_oom_score_adj = true # For hosts without CAP_SYS_RESOURCE.
disable_apparmor = true
cni = {bin_dir = "/usr/lib/cni", conf_dir = "$PWD/cni"}
END
    cat >kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
cgroupDriver: cgroupfs
clusterDNS: [10.96.0.10]
clusterDomain: cluster.local
containerRuntimeEndpoint: unix:///run/containerd/containerd.sock
evictionHard: {memory.available: 10Mi}
failSwapOn: false
imageGCHighThresholdPercent: 100
maxOpenFiles: $(ulimit -Hn)
oomScoreAdj: 0
protectKernelDefaults: true
resolvConf: $PWD/resolv.conf
volumePluginDir: /var/lib/volume-plugins
END
    : >resolv.conf
}

boot_node() {
    copy_sysctls
    prepare_for_containers
    configure_node
    containerd --config containerd.toml &>containerd.log &
    until ctr version &>/dev/null; do sleep 0.3; done
    ctr --namespace k8s.io images import "$WORK/images.tar"
    kubelet --config kubelet.yaml --kubeconfig "$KUBECONFIG" --node-ip "$ADDRESS" &>kubelet.log &
    # The zeros leave the kernel's limits for conntrack alone.
    kube-proxy --kubeconfig "$KUBECONFIG" --cluster-cidr 10.244.0.0/16 --oom-score-adj 0 \
        --conntrack-max-per-core 0 --conntrack-tcp-timeout-established 0 \
        --conntrack-tcp-timeout-close-wait 0 &>proxy.log &
}

protect_the_host
export TMPDIR=/run
"boot_$1"
touch booted
wait
