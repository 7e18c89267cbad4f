"""Daemons, hosts, networks and waiting, for all tests and benchmarks: see tests/README.md."""
