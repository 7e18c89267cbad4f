service {
  name = "web"
  port = 8081
  tags = ["v2", "blue"]
  meta = { team = "shop" }

  check {
    id       = "web-page"
    name     = "The start page"
    http     = "http://localhost:8081/"
    interval = "1s"
  }
}
