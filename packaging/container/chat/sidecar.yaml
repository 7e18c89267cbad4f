# A web application with a daemon in each pod. See docs/guide/run-in-containers.md.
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
          image: localhost/grapevine:0.8.0
          # This makes it a sidecar, which starts before the application and stops after it.
          restartPolicy: Always
          env:
            - name: GRAPEVINE_OVERLAY_KEYS
              valueFrom: {secretKeyRef: {name: chat, key: keys}}
            - name: GRAPEVINE_HTTP_CLIENT_TOKEN
              valueFrom: {secretKeyRef: {name: chat, key: token}}
            - {name: GRAPEVINE_OVERLAY_NAME, value: chat}
            - {name: GRAPEVINE_OVERLAY_SEEDS, value: chat-seeds}
            - {name: GRAPEVINE_EPHEMERAL, value: "on"}
            # The daemon makes a private folder, because all users may write to an emptyDir.
            - {name: GRAPEVINE_STATE, value: /var/lib/grapevine/state}
          # The application starts when the daemon has joined the ready pods, if there are any.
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
