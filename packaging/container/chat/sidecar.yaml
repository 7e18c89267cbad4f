# A web application with a daemon in each pod, and one more daemon, chat-store, that keeps the
# key-value store on a volume. See docs/guide/run-in-containers.md.
#
# If your cluster has another domain, replace cluster.local. The names of the seeds end with a dot,
# so that their lookup never depends on a name server outside the cluster.
apiVersion: v1
kind: Service
metadata:
  name: chat-seeds
spec:
  # The name resolves only to ready pods, so that no new pod waits for one on a dead node.
  clusterIP: None
  selector: {app.kubernetes.io/name: chat}
  ports:
    - {name: gossip, port: 9471, protocol: UDP}
---
apiVersion: v1
kind: Service
metadata:
  name: chat-store
spec:
  clusterIP: None
  selector: {app.kubernetes.io/name: chat-store}
  ports:
    - {name: gossip, port: 9471, protocol: UDP}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: chat-store
spec:
  serviceName: chat-store
  selector:
    matchLabels: {app.kubernetes.io/name: chat-store}
  template:
    metadata:
      labels: {app.kubernetes.io/name: chat-store}
    spec:
      # The image's group may write to the volume.
      securityContext: {fsGroup: 9470, fsGroupChangePolicy: OnRootMismatch}
      containers:
        - name: grapevine
          image: localhost/grapevine:0.9.0
          env:
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: GRAPEVINE_OVERLAY_KEYS
              valueFrom: {secretKeyRef: {name: chat, key: keys}}
            - {name: GRAPEVINE_OVERLAY_NAME, value: chat}
            - name: GRAPEVINE_OVERLAY_SEEDS
              value: chat-seeds.$(POD_NAMESPACE).svc.cluster.local.
            # The daemon makes a private folder, because root owns the volume.
            - {name: GRAPEVINE_STATE, value: /var/lib/grapevine/state}
          # With an empty volume, the daemon first joins the ready pods, if there are any.
          startupProbe:
            exec:
              command: [busybox, wget, -qO-, "http://127.0.0.1:9470/v1/ready?without=never_joined"]
            periodSeconds: 1
            timeoutSeconds: 5
            failureThreshold: 120
          livenessProbe:
            exec:
              command: [busybox, wget, -qO-, "http://127.0.0.1:9470/v1/health"]
            timeoutSeconds: 5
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
  volumeClaimTemplates:
    - metadata: {name: state}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 1Gi}
---
apiVersion: v1
kind: Service
metadata:
  name: chat
spec:
  selector: {app.kubernetes.io/name: chat}
  ports:
    - {name: http, port: 3000}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: chat
spec:
  replicas: 2
  selector:
    matchLabels: {app.kubernetes.io/name: chat}
  # An old pod ends only when a new one has had time to copy the key-value store.
  minReadySeconds: 5
  strategy:
    rollingUpdate: {maxUnavailable: 0}
  template:
    metadata:
      labels: {app.kubernetes.io/name: chat}
    spec:
      initContainers:
        - name: grapevine
          image: localhost/grapevine:0.9.0
          # This makes it a sidecar, which starts before the application and stops after it.
          restartPolicy: Always
          env:
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: GRAPEVINE_OVERLAY_KEYS
              valueFrom: {secretKeyRef: {name: chat, key: keys}}
            - name: GRAPEVINE_HTTP_CLIENT_TOKEN
              valueFrom: {secretKeyRef: {name: chat, key: token}}
            - {name: GRAPEVINE_OVERLAY_NAME, value: chat}
            - name: GRAPEVINE_OVERLAY_SEEDS
              value: "chat-store.$(POD_NAMESPACE).svc.cluster.local.,\
                chat-seeds.$(POD_NAMESPACE).svc.cluster.local."
            # A pod never starts alone, because it would lack the keys on the volume.
            - {name: GRAPEVINE_OVERLAY_WAIT_FOR, value: "2"}
            - {name: GRAPEVINE_EPHEMERAL, value: "on"}
            # The daemon makes a private folder, because all users may write to an emptyDir.
            - {name: GRAPEVINE_STATE, value: /var/lib/grapevine/state}
          # The application starts when the daemon has joined chat-store or a ready pod.
          # The probes are commands, because the API listens only on the pod's loopback.
          startupProbe:
            exec:
              command: [busybox, wget, -qO-, "http://127.0.0.1:9470/v1/ready?without=never_joined"]
            periodSeconds: 1
            timeoutSeconds: 5
            # DNS can name a pod that has ended, and the daemon asks it again after a minute.
            failureThreshold: 120
          livenessProbe:
            exec:
              command: [busybox, wget, -qO-, "http://127.0.0.1:9470/v1/health"]
            timeoutSeconds: 5
          resources:
            requests: {cpu: 50m, memory: 64Mi}
          securityContext: &restricted
            runAsNonRoot: true
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
            seccompProfile: {type: RuntimeDefault}
          volumeMounts:
            - {name: grapevine, mountPath: /var/lib/grapevine}
      containers:
        # Replace this with your application, and keep the two variables.
        - name: chat
          image: localhost/chat:1
          env:
            - {name: GRAPEVINE_URL, value: "http://127.0.0.1:9470"}
            - name: GRAPEVINE_TOKEN
              valueFrom: {secretKeyRef: {name: chat, key: token}}
          readinessProbe:
            httpGet: {port: 3000, path: /ready}
            periodSeconds: 3
            failureThreshold: 10
          securityContext: *restricted
      volumes:
        - {name: grapevine, emptyDir: {}}
