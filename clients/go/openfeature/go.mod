module grapevine.example/grapevine/openfeature

go 1.19

require (
	github.com/open-feature/go-sdk v1.11.0
	grapevine.example/grapevine v0.0.0
)

require (
	github.com/go-logr/logr v1.4.1 // indirect
	golang.org/x/exp v0.0.0-20240205201215-2c58cdc269a3 // indirect
)

// For work in a clone. Users get the version that ../cmd/proxy writes in the place of v0.0.0.
replace grapevine.example/grapevine => ../
