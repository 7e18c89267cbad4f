"""A database backend for Django that loses its connections as a restarted server does."""

import sqlite3

from django.db.backends.sqlite3 import base

opened = []


def restart():
    for connection in opened:
        connection.close()


def is_open(connection):
    try:
        return bool(connection.execute("SELECT 1"))
    except sqlite3.Error:
        return False


class DatabaseWrapper(base.DatabaseWrapper):
    def get_new_connection(self, parameters):
        opened.append(super().get_new_connection(parameters))
        return opened[-1]

    def is_usable(self):
        return is_open(self.connection)
