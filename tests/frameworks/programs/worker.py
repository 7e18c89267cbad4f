"""A worker with the example of presence."""

import grapevine
from commands import serve
from presence import Presence

with grapevine.Client() as client:
    serve({"presence": Presence(client)})
