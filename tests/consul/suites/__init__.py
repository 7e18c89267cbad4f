"""What test_suites.py needs to fetch and to run the tests of Consul's clients."""
