# For daemonset.yaml, if Prometheus runs in the cluster. See docs/guide/run-in-containers.md.
# The API then also listens on the node's address, without TLS, and asks for a token there.
# Give Prometheus packaging/prometheus/rules.yml, the token of the Secret, and this job:
#
#   scrape_configs:
#     - job_name: grapevine
#       scrape_interval: 15s
#       dns_sd_configs: [{names: [grapevine-seeds.grapevine.svc.cluster.local], type: A, port: 9470}]
#       authorization: {credentials_file: /etc/prometheus/grapevine/token}
spec:
  template:
    spec:
      containers:
        - name: grapevine
          env:
            # Repeated, because a variable can use only those before it, and a patch comes first.
            - name: NODE_IP
              valueFrom: {fieldRef: {fieldPath: status.hostIP}}
            - {name: GRAPEVINE_HTTP_BIND, value: "127.0.0.1:9470,$(NODE_IP):9470"}
            - {name: GRAPEVINE_HTTP_METRICS_TOKEN_FILE, value: /etc/grapevine-metrics/token}
          volumeMounts:
            - {name: metrics, mountPath: /etc/grapevine-metrics, readOnly: true}
      volumes:
        - name: metrics
          secret: {secretName: grapevine-metrics}
