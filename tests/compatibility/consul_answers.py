"""What the routes of Consul's API answer: the status, Consul's headers, and the fields."""

import http.client
import json
from typing import Any

import surface
from harness.agents import Agent

Json = dict[str, Any]

# Every route, in the order in which it is asked. Reads are about the recorded state; writes remove
# what they add. A recording keeps its own copy of this list.
REQUESTS: list[tuple[str, Json | None]] = [
    *((f"GET {path}", None) for path in (
        "agent/self", "agent/members", "agent/services", "agent/checks", "agent/service/web-1",
        "agent/health/service/id/web-1", "agent/health/service/name/web",
        "agent/health/service/id/drained", "agent/service/absent",
        "catalog/datacenters", "catalog/nodes", "catalog/node/first", "catalog/services",
        "catalog/service/web", "catalog/service/web?tag=blue&node-meta=region:eu&near=_agent",
        "health/service/web", "health/service/web?passing&filter=Service.Port==8080",
        "health/service/drained", "health/checks/web", "health/node/first", "health/state/any",
        "catalog/node-services/first", "coordinate/nodes", "coordinate/node/first",
        "coordinate/datacenters", "kv/flagged?consistent",
        "status/leader", "status/peers",
        "kv/color", "kv/color?raw", "kv/path/?recurse", "kv/?keys&separator=/", "kv/absent")),
    ("PUT event/fire/deploy", {}),
    ("GET event/list", None),
    ("PUT kv/added/key", {}),
    ("DELETE kv/added/key", None),
    ("DELETE kv/added/?recurse", None),
    ("PUT agent/service/register", {"Name": "added", "Check": {"TTL": "1h"}}),
    ("PUT agent/check/register", {"Name": "disk", "ServiceID": "added", "TTL": "1h"}),
    ("PUT agent/check/warn/disk?note=filling", None),
    ("PUT agent/check/fail/disk", None),
    ("PUT agent/check/update/disk", {"Status": "warning", "Output": "filling"}),
    ("PUT agent/check/pass/service:added", None),
    ("GET agent/health/service/id/added", None),
    ("PUT agent/check/deregister/disk", None),
    ("PUT agent/service/maintenance/added?enable=true&reason=upgrade", None),
    ("PUT agent/service/deregister/added", None),
    ("PUT agent/maintenance?enable=false", None),
]


def answer(agent: Agent, request: str, body: Json | None = None) -> Json:
    """`request` is a method and a path below /v1."""
    method, path = request.split()
    connection = http.client.HTTPConnection(agent.run_file["consul"], timeout=30)
    try:
        connection.request(method, f"/v1/{path}", None if body is None else json.dumps(body),
                           {"X-Consul-Token": agent.token})
        response = connection.getresponse()
        content = response.read()
    finally:
        connection.close()
    is_json = response.getheader("Content-Type") == "application/json"
    headers = [name.lower() for name in response.headers]
    return {"status": response.status,
            "headers": sorted(name for name in headers if name.startswith("x-consul-")),
            "fields": surface.fields(json.loads(content)) if is_json else {}}


def answers(agent: Agent, requests: list[tuple[str, Json | None]]) -> Json:
    return {request: answer(agent, request, body) for request, body in requests}
