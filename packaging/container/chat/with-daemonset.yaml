# A web application that uses the daemon of its node. See docs/guide/run-in-containers.md.
#
# The volume gives one namespace the daemon's socket. Pod security allows a claim, but no hostPath.
apiVersion: v1
kind: PersistentVolume
metadata:
  name: grapevine-default
spec:
  claimRef: {namespace: default, name: grapevine}
  # The folder, because a daemon that restarts makes a new socket. Pods may start before the daemon.
  hostPath: {path: /run/grapevine-kubernetes, type: DirectoryOrCreate}
  accessModes: [ReadOnlyMany]
  capacity: {storage: 1Mi}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: grapevine
  namespace: default
spec:
  volumeName: grapevine-default
  storageClassName: ""
  accessModes: [ReadOnlyMany]
  resources:
    requests: {storage: 1Mi}
---
apiVersion: v1
kind: Service
metadata:
  name: chat
  namespace: default
spec:
  selector: {app.kubernetes.io/name: chat}
  ports:
    - {name: http, port: 3000}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: chat
  namespace: default
spec:
  replicas: 2
  selector:
    matchLabels: {app.kubernetes.io/name: chat}
  template:
    metadata:
      labels: {app.kubernetes.io/name: chat}
    spec:
      # Only the nodes that daemonset.yaml selects have a daemon.
      nodeSelector: {kubernetes.io/os: linux, kubernetes.io/arch: amd64}
      # The group of the socket.
      securityContext: {supplementalGroups: [9470]}
      containers:
        # Replace this with your application, and keep the variable and the volume.
        - name: chat
          image: localhost/chat:1
          env:
            # The environment has the name of the namespace. To share one, write `value: prod`.
            - name: GRAPEVINE_OVERLAY
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
          # The adapter keeps messages for 30 seconds, so a restart of the daemon takes no pod out.
          readinessProbe:
            httpGet: {port: 3000, path: /ready}
            periodSeconds: 3
            failureThreshold: 10
          securityContext:
            runAsNonRoot: true
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
            seccompProfile: {type: RuntimeDefault}
          volumeMounts:
            - {name: grapevine, mountPath: /run/grapevine, readOnly: true}
      volumes:
        - name: grapevine
          persistentVolumeClaim: {claimName: grapevine, readOnly: true}
