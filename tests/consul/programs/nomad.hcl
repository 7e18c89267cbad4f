# For the server and the client. There is no block `consul`, and no address of the server.
disable_update_check = true

advertise {
  http = "192.0.2.1"
  rpc  = "192.0.2.1"
  serf = "192.0.2.1"
}

client {
  network_interface = "lo"
  cpu_total_compute = 2000

  options = {
    # These would ask the metadata address of a cloud.
    "fingerprint.denylist" = "env_aws,env_azure,env_digitalocean,env_gce"
    "driver.allowlist"     = "raw_exec"
  }
}

plugin "raw_exec" {
  config {
    enabled = true
  }
}
