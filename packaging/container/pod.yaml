# A web server that registers at the daemon of its node. See docs/reference/kubernetes.md.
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
kind: Pod
metadata:
  name: web
  namespace: default
spec:
  # Only the nodes that daemonset.yaml selects have a daemon.
  nodeSelector: {kubernetes.io/os: linux, kubernetes.io/arch: amd64}
  containers:
    # Replace this with your application. It needs nothing of Grapevine.
    - name: web
      image: localhost/grapevine:0.9.0
      command: [sh, -c, "trap exit TERM; busybox httpd -f -p 8080 -h /usr/share/grapevine & wait"]
      # Kubernetes stops both containers at once. Keep serving while the other one drains.
      lifecycle:
        preStop: {sleep: {seconds: 10}}
      securityContext: &restricted
        runAsNonRoot: true
        readOnlyRootFilesystem: true
        allowPrivilegeEscalation: false
        capabilities: {drop: [ALL]}
        seccompProfile: {type: RuntimeDefault}
    - name: register
      image: localhost/grapevine:0.9.0
      # Each replica on a node needs its own id.
      args: [service, run, web, "--id=web-$(POD_IP)", "--address=$(POD_IP)", --port=8080, --tcp,
             "--", busybox, sleep, inf]
      env:
        - name: POD_IP
          valueFrom: {fieldRef: {fieldPath: status.podIP}}
        - {name: GRAPEVINE_URL, value: "unix:/run/grapevine/api.sock"}
        # The environment has the name of the namespace. To share one, write `value: prod`.
        - name: GRAPEVINE_OVERLAY
          valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
      securityContext: *restricted
      volumeMounts:
        - {name: grapevine, mountPath: /run/grapevine, readOnly: true}
  volumes:
    - name: grapevine
      persistentVolumeClaim: {claimName: grapevine, readOnly: true}
