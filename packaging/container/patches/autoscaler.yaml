# For daemonset.yaml, if an autoscaler removes nodes: a node that ends causes no warning.
# Nor does a daemon that stays away from a running node. See docs/guide/run-in-containers.md.
spec:
  template:
    spec:
      containers:
        - name: grapevine
          env:
            - {name: GRAPEVINE_EPHEMERAL, value: "on"}
