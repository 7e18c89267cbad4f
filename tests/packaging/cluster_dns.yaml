# The DNS of cluster.py. It forwards nowhere, and caches for as long as usual clusters do.
# Names outside the cluster fail as if the upstream server were down, which no recipe may notice.
apiVersion: v1
kind: ConfigMap
metadata: {name: coredns}
data:
  Corefile: |
    .:53 {
        template ANY ANY {
            rcode SERVFAIL
        }
    }
    cluster.local:53 {
        errors
        kubernetes cluster.local {
            ttl 30
        }
        cache 30
    }
---
apiVersion: v1
kind: Service
metadata: {name: kube-dns}
spec:
  clusterIP: 10.96.0.10
  selector: {app: coredns}
  ports: [{name: udp, port: 53, protocol: UDP}, {name: tcp, port: 53}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: coredns}
spec:
  selector: {matchLabels: {app: coredns}}
  template:
    metadata: {labels: {app: coredns}}
    spec:
      nodeName: node1
      dnsPolicy: Default
      priorityClassName: system-cluster-critical
      containers:
        - name: coredns
          image: localhost/coredns:1
          args: [-conf, /etc/coredns/Corefile]
          readinessProbe: {tcpSocket: {port: 53}, periodSeconds: 2}
          volumeMounts: [{name: corefile, mountPath: /etc/coredns}]
      volumes: [{name: corefile, configMap: {name: coredns}}]
