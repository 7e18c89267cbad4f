# One daemon on each node, in the node's network. See packaging/README.md.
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
          image: localhost/grapevine:0.4.0
          command: [busybox, install, -d, -m, "0700", -o, "9470", -g, "9470", /var/lib/grapevine]
          securityContext:
            runAsUser: 0
            capabilities: {drop: [ALL], add: [CHOWN, FOWNER]}
          volumeMounts:
            - {name: state, mountPath: /var/lib/grapevine}
      containers:
        - name: grapevine
          image: localhost/grapevine:0.4.0
          env:
            - name: NODE_IP
              valueFrom: {fieldRef: {fieldPath: status.hostIP}}
            - name: GRAPEVINE_OVERLAY_KEYS
              valueFrom: {secretKeyRef: {name: grapevine, key: keys}}
            - {name: GRAPEVINE_OVERLAY_NAME, value: prod}
            - {name: GRAPEVINE_OVERLAY_BIND, value: "$(NODE_IP):9471"}
            - {name: GRAPEVINE_OVERLAY_SEEDS, value: "grapevine-seeds:9471"}
          ports:
            - {name: gossip, containerPort: 9471, protocol: UDP}
            - {name: copies, containerPort: 9471, protocol: TCP}
          livenessProbe:
            httpGet: {host: 127.0.0.1, port: 9470, path: /v1/health}
          readinessProbe:
            httpGet: {host: 127.0.0.1, port: 9470, path: /v1/ready}
          # No limit of processor time: a throttled daemon answers late, and is suspected.
          resources:
            requests: {cpu: 50m, memory: 64Mi}
          securityContext:
            runAsNonRoot: true
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
            seccompProfile: {type: RuntimeDefault}
          volumeMounts:
            - {name: state, mountPath: /var/lib/grapevine}
      volumes:
        - name: state
          hostPath: {path: /var/lib/grapevine-kubernetes, type: DirectoryOrCreate}
