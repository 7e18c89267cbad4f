# One daemon on each node, in the node's network. See docs/guide/run-in-containers.md.
#
# Each environment is an overlay with an entry in the Secret `grapevine`, whose value is its key:
# `keys` for the first one, prod, and NAME.PORT, such as `staging.9472`, for each further one.
#
# If your cluster has another domain, replace cluster.local. The name of the seeds ends with a dot,
# so that its lookup never depends on a name server outside the cluster.
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata:
  name: grapevine
# Above ordinary pods, which have 0, and below those of the system.
value: 1000000
description: The pods of a node need its daemon, so it may evict some of them from a full node.
---
apiVersion: v1
kind: Service
metadata:
  name: grapevine-seeds
spec:
  # The name resolves to all daemons, also to those that are still starting.
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: grapevine}
  ports:
    - {name: gossip, port: 9471, protocol: UDP}
---
apiVersion: v1
kind: Service
metadata:
  name: grapevine-dns
spec:
  # On the way to another node, a question could lose its source address in the pod network.
  internalTrafficPolicy: Local
  selector: {app.kubernetes.io/name: grapevine}
  ports:
    - {name: dns, port: 53, targetPort: 8600, protocol: UDP}
    - {name: dns-tcp, port: 53, targetPort: 8600, protocol: TCP}
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: grapevine
spec:
  selector:
    matchLabels: {app.kubernetes.io/name: grapevine}
  minReadySeconds: 5
  template:
    metadata:
      labels: {app.kubernetes.io/name: grapevine}
    spec:
      # A daemon that cannot start blocks rolling updates, so other nodes get none. The image of a
      # release is for amd64; if you have built yours for another architecture, name that one.
      nodeSelector: {kubernetes.io/os: linux, kubernetes.io/arch: amd64}
      priorityClassName: grapevine
      hostNetwork: true
      dnsPolicy: ClusterFirstWithHostNet
      automountServiceAccountToken: false
      enableServiceLinks: false
      # Also on nodes with taints, such as the control plane: their pods need a daemon too.
      tolerations:
        - operator: Exists
      initContainers:
        # Kubernetes creates a hostPath for root, and does not apply fsGroup to it.
        - name: own-state
          image: localhost/grapevine:0.9.0
          command:
            - sh
            - -ec
            - |
              busybox chown -hR 9471:9470 /var/lib/grapevine /run/grapevine
              busybox chmod 0700 /var/lib/grapevine
              busybox chmod 0755 /run/grapevine
          securityContext:
            runAsUser: 0
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL], add: [CHOWN, DAC_OVERRIDE, FOWNER]}
          volumeMounts:
            - {name: state, mountPath: /var/lib/grapevine}
            - {name: socket, mountPath: /run/grapevine}
        # Variables can define only one overlay, so the further ones go into a file.
        - name: environments
          image: localhost/grapevine:0.9.0
          command:
            - sh
            - -ec
            - |
              # With a wrong domain, the seeds have no name, and each daemon would start alone.
              domain=`busybox grep -o ' svc\.[^ ]*[^ .]' /etc/resolv.conf | busybox head -n 1`
              case $SEEDS in
                *"${domain# }.") ;;
                *) echo "write the domain ${domain# svc.} into the manifest" >&2; exit 1 ;;
              esac
              cd /secret
              umask 077
              for entry in *; do
                case $entry in
                  keys) continue ;;
                  ?*.[0-9]*) ;;
                  *) echo "rename '$entry' in the Secret to NAME.PORT" >&2; exit 1 ;;
                esac
                keys=`busybox cat "$entry"`
                echo "[overlay.'${entry%.*}']"
                echo "bind = '$NODE_IP:${entry##*.}'"
                echo "seeds = ['$SEEDS:${entry##*.}']"
                echo "keys = ['$keys']" | busybox sed "s/,/', '/g"
              done > /etc/grapevine/grapevine.toml
          env:
            - name: NODE_IP
              valueFrom: {fieldRef: {fieldPath: status.hostIP}}
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - {name: SEEDS, value: "grapevine-seeds.$(POD_NAMESPACE).svc.cluster.local."}
          securityContext: &restricted
            runAsUser: 9471
            runAsGroup: 9470
            runAsNonRoot: true
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
            seccompProfile: {type: RuntimeDefault}
          volumeMounts:
            - {name: secret, mountPath: /secret, readOnly: true}
            - {name: config, mountPath: /etc/grapevine}
      containers:
        - name: grapevine
          image: localhost/grapevine:0.9.0
          env:
            - name: NODE_IP
              valueFrom: {fieldRef: {fieldPath: status.hostIP}}
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: POD_NETWORK
              valueFrom: {configMapKeyRef: {name: grapevine, key: pod-network}}
            - name: GRAPEVINE_OVERLAY_KEYS
              valueFrom: {secretKeyRef: {name: grapevine, key: keys}}
            - {name: GRAPEVINE_OVERLAY_NAME, value: prod}
            - {name: GRAPEVINE_OVERLAY_BIND, value: "$(NODE_IP):9471"}
            - name: GRAPEVINE_OVERLAY_SEEDS
              value: grapevine-seeds.$(POD_NAMESPACE).svc.cluster.local.:9471
            - {name: GRAPEVINE_HTTP_SOCKET, value: /run/grapevine/api.sock}
            - {name: GRAPEVINE_HTTP_SOCKET_GROUP, value: "9470"}
            - {name: GRAPEVINE_HTTP_SOCKET_ADMINS, value: container}
            - {name: GRAPEVINE_CHECK_NETWORKS, value: "$(POD_NETWORK)"}
            - {name: GRAPEVINE_DNS_BIND, value: "$(NODE_IP):8600"}
            - {name: GRAPEVINE_DNS_OVERLAY, value: "$(GRAPEVINE_OVERLAY_NAME)"}
            - {name: GRAPEVINE_DNS_NETWORKS, value: "$(POD_NETWORK)"}
          ports:
            - {name: gossip, containerPort: 9471, protocol: UDP}
            - {name: copies, containerPort: 9471, protocol: TCP}
            - {name: dns, containerPort: 8600, protocol: UDP}
            - {name: dns-tcp, containerPort: 8600, protocol: TCP}
          livenessProbe:
            httpGet: {host: 127.0.0.1, port: 9470, path: /v1/health}
          # A daemon that can join no overlay, such as one with old keys, is not ready.
          readinessProbe:
            httpGet:
              host: 127.0.0.1
              port: 9470
              path: /v1/ready?without=never_joined&any_overlay=1
          # No limit of processor time: a throttled daemon answers late, and is suspected.
          resources:
            requests: {cpu: 50m, memory: 64Mi}
          securityContext: *restricted
          volumeMounts:
            - {name: state, mountPath: /var/lib/grapevine}
            - {name: socket, mountPath: /run/grapevine}
            - {name: config, mountPath: /etc/grapevine, readOnly: true}
      volumes:
        - name: secret
          secret: {secretName: grapevine}
        - name: config
          emptyDir: {medium: Memory}
        - name: socket
          hostPath: {path: /run/grapevine-kubernetes, type: DirectoryOrCreate}
        - name: state
          hostPath: {path: /var/lib/grapevine-kubernetes, type: DirectoryOrCreate}
