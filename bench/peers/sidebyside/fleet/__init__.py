"""Hundreds of real daemons register, fall silent, boot and restart. See ../../README.md."""
