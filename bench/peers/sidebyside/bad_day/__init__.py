"""The bad day: how many requests of real callers fail during faults. See README.md."""
