variable "python" {}
variable "release" {}
variable "oldest_consul" {}

job "web" {
  group "web" {
    # Replaces the constraint that Nomad adds by itself, which is ">= 1.8.0".
    dynamic "constraint" {
      for_each = compact([var.oldest_consul])
      content {
        attribute = "${attr.consul.version}"
        operator  = "semver"
        value     = ">= ${constraint.value}"
      }
    }

    update {
      min_healthy_time  = "1s"
      healthy_deadline  = "50s"
      progress_deadline = "60s"
    }

    network {
      port "http" {}
    }

    service {
      name = "web"
      port = "http"
      tags = ["release-${var.release}", "public"]

      check {
        type     = "http"
        path     = "/"
        interval = "1s"
        timeout  = "2s"
      }
    }

    task "server" {
      driver = "raw_exec"

      config {
        command = var.python
        args    = ["-m", "http.server", "-d", "local", "${NOMAD_PORT_http}"]
      }

      template {
        data        = "${var.release} {{ key \"web/greeting\" }}"
        destination = "local/index.html"
      }
    }
  }
}
