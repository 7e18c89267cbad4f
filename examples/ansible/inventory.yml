all:
  vars:
    grapevine_package: grapevine.deb
  hosts:
    alpha.example:
  children:
    web:
      hosts:
        beta.example:
      vars:
        grapevine_services:
          web: |
            name = "web"
            port = 8080

            [[checks]]
            type = "http"
            target = "/"
