"""Tells a missed goal from a broken benchmark, for run.sh."""

# The exit code of a benchmark that has measured everything, but misses a time, a rate or a size.
MISSED = 4
