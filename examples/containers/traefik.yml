entryPoints:
  web:
    address: ":8000"
providers:
  providersThrottleDuration: 100ms
  consulCatalog:
    watch: true
    exposedByDefault: false
    endpoint:
      address: 127.0.0.1:8500
