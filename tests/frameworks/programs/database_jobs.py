"""Runs three jobs that query a database, which restarts before the last.

Arguments: blocking or asyncio, CONN_MAX_AGE as JSON, and the file of the database.
"""

import asyncio
import json
import sys
import time

import django
from asgiref.sync import sync_to_async
from django.conf import settings
from django.db import connection

import grapevine
import grapevine.aio
from restartable import base

kind, age, file = sys.argv[1:]
settings.configure(DATABASES={
    "default": {"ENGINE": "restartable", "NAME": file, "CONN_MAX_AGE": json.loads(age)}})
django.setup()
client = grapevine.Client()


def work(job):
    with connection.cursor() as cursor:
        cursor.execute("SELECT 1")


async def work_later(job):
    await sync_to_async(work)(job)


def run_jobs():
    for number in (1, 2, 3):
        if number == 3:
            base.restart()
        client.publish("order")
        while (group := client.request("GET", "groups")["groups"][0])["done"] < number:
            if group["failed"]:
                sys.exit(f"job {number} has failed")
            time.sleep(0.01)
    print(json.dumps({"opened": len(base.opened), "open": sum(map(base.is_open, base.opened))}))


async def main():
    async with grapevine.aio.Client() as tasks:
        await tasks.work("order", "mailers", work_later)
        await asyncio.to_thread(run_jobs)


if kind == "asyncio":
    asyncio.run(main())
else:
    with client.work("order", "mailers", work):
        run_jobs()
