"""Calls by name, such as http://web/orders, for httpx and for requests."""
