module grapevine.example/grapevine

go 1.19
