"""The guide "Run it in containers", with real Docker and a real Kubernetes of three nodes.

This is `./dev test kubernetes`. The tests share their machines, and those of the DaemonSet build
on each other. recipes.py starts the same machines for a trial by hand.
"""

import contextlib
import json
import re
import shutil
import textwrap
from collections.abc import Iterator
from pathlib import Path

import pytest

from chat_users import Users
from cluster import NODES, ROLLOUT_SECONDS, Site, why_no_cluster
from harness.claims import check, tell
from harness.pages import read_examples
from harness.waiting import eventually
from recipes import CHECKOUT, blocks, site_with_images

REASON = why_no_cluster()
pytestmark = [pytest.mark.timeout(1800), pytest.mark.skipif(bool(REASON), reason=REASON)]

FILES = "packaging/container"
COMPOSE = f"docker compose --file {FILES}/chat/compose.yaml"
SIDECAR, = blocks("Kubernetes: a sidecar")
DAEMON_SET, CHAT_ON_NODES, PREVIEW, AUTOSCALER, PROMETHEUS = blocks("Kubernetes: a DaemonSet")
RESTRICT = "kubectl label namespace {} pod-security.kubernetes.io/{{enforce,warn}}=restricted"
REFERENCE = "docs/reference/kubernetes.md"
ENVIRONMENTS = ("prod", "staging")
CHAT_PODS = "-l app.kubernetes.io/name=chat"
FLAGS = [f"flags/{number}" for number in range(10)]
# For sed: the pods of any namespace are in production.
SHARE = "s/valueFrom: .*metadata.namespace.*/value: prod/"
# What root, or the daemon's user, gets in an application's container.
ASK_FOR_KEY = """node --input-type=module -e 'import { Client } from "grapevine-client";
    const client = new Client();
    await client.publish("news", "hello");
    const said = await client.request("POST", "invite", {}).catch((error) => error.status);
    console.log(process.getuid(), said);
    await client.close();'"""


@pytest.fixture(scope="module")
def site(deb: Path) -> Iterator[Site]:
    with site_with_images(deb, 3) as started:
        yield started


def users_of(site: Site, namespace: str) -> Users:
    site.wait_for_rollout(namespace, "deployment/chat")
    address = site.run(f"kubectl -n {namespace} get service chat -o jsonpath={{.spec.clusterIP}}")
    return Users(site, f"http://{address}:3000")


def restart(site: Site, namespace: str, name: str) -> None:
    site.run(f"kubectl -n {namespace} rollout restart {name}")
    site.wait_for_rollout(namespace, name)


def test_compose_runs_the_chat_with_one_command(site: Site) -> None:
    command, = blocks("Compose")
    check(len(command.splitlines()) == 1, "it is one command")
    site.run(command)
    grapevine = f"{COMPOSE} exec -T grapevine grapevine"
    with Users(site, "http://localhost:3000", "http://localhost:3001") as users:
        users.begin()
        site.run(f"{grapevine} state put flags/new true; {COMPOSE} restart --no-deps grapevine")
        users.wait_until_all_hear_each_other()
        site.run(f"{COMPOSE} up --detach --no-deps --force-recreate grapevine")
        users.check_nothing_lost("a restart and a replacement of the daemon")
    check("<form>" in site.run("curl -sf http://localhost:3000"), "a browser gets the page")
    check(site.run(f"{COMPOSE} exec -T web node -p 'process.getuid()'") == "1000",
          "the application is an ordinary user")
    for user in (0, 9470):
        said = site.run(f"{COMPOSE} exec -T --user {user} web {ASK_FOR_KEY}")
        check(said == f"{user} 403", f"as user {user} it publishes, and gets no key", said)
    site.run(f"{grapevine} token list")
    site.run(f"{COMPOSE} down; {command}")
    site.shows(f"{grapevine} state get flags/new", "true")
    site.run(f"{COMPOSE} down --volumes")


def test_a_program_outside_of_docker_uses_a_token(site: Site) -> None:
    said = site.run(blocks("From outside Docker")[0] + """
        trap 'docker rm --force grapevine' EXIT
        cd examples/socket-io
        node --input-type=module -e 'import { Client } from "grapevine-client";
            const client = new Client();
            await client.publish("news", "hello");
            await client.close();'
        docker exec grapevine grapevine subscribe news --from oldest --count 1
        curl -s -w %{http_code} --oauth2-bearer $GRAPEVINE_TOKEN $GRAPEVINE_URL/v1/tokens
        """)
    check("hello" in said and "403" in said, "it may publish, and is no administrator", said)


@pytest.fixture
def sidecars(site: Site) -> Iterator[str]:
    """The name of a namespace in which the guide's commands have run."""
    yield start_sidecars(site)
    site.run("kubectl delete namespace --selector recipe=sidecar")


def start_sidecars(site: Site) -> str:
    site.add_volume()
    namespace = site.run("""echo '{"apiVersion": "v1", "kind": "Namespace", "metadata":
        {"generateName": "shop-", "labels": {"recipe": "sidecar"}}}' |
        kubectl create -f - -o jsonpath={.metadata.name}""")
    site.run(f"""{RESTRICT.format(namespace)}
        kubectl() {{ command kubectl -n {namespace} "$@"; }}\n{SIDECAR}""")
    return namespace


def test_sidecars_lose_nothing_in_a_deploy(site: Site, sidecars: str) -> None:
    check(len(SIDECAR.replace("\\\n", "").splitlines()) == 2, "it is two commands")
    grapevine = f"kubectl -n {sidecars} exec deployment/chat -c grapevine -- grapevine"
    with users_of(site, sidecars) as users, users_of(site, start_sidecars(site)) as others:
        users.begin()
        others.begin()
        site.run(f"{grapevine} state put flags/new true")
        restart(site, sidecars, "deployment/chat")
        users.check_nothing_lost("a deploy", ended_count=2)
        others.check_nothing_lost("a deploy in another namespace")
    site.shows(f"{grapevine} state get flags/new", "true")
    said = site.attempt(f"{grapevine} status").stdout
    check("All is well" in said, "a deploy is no problem", said)


def put_flags(site: Site, namespace: str) -> None:
    site.wait_for_rollout(namespace, "deployment/chat")
    site.run(f"kubectl -n {namespace} exec deployment/chat -c grapevine -- sh -ec "
             f"'for key in {' '.join(FLAGS)}; do grapevine state put $key $key; done'")


def check_flags(site: Site, namespace: str, claim: str) -> None:
    """Each pod is asked only once, because a ready pod must have the keys."""
    pods = site.run(f"kubectl -n {namespace} get pods {CHAT_PODS} -o name").split()
    said = [site.run(f"kubectl -n {namespace} exec {pod} -c grapevine -- sh -ec "
                     f"'for key in {' '.join(FLAGS)}; do grapevine state get $key; done'")
            for pod in pods]
    check(set(said) == {"\n".join(FLAGS)}, claim, said)


def check_pods_wait(site: Site, namespace: str, count: int, cause: str) -> None:
    """A daemon logs that it is alone some seconds after its start, so its probe has run by then."""
    kubectl = f"kubectl -n {namespace}"
    waiting = f"$({kubectl} get pods {CHAT_PODS} | awk '/Init/ {{print $1}}')"
    site.shows(f"""for pod in {waiting}; do {kubectl} logs $pod -c grapevine |
        awk '/{cause}/ {{a = 1}} /no other member/ {{b = 1}} END {{if (a && b) print "waits"}}'
        done | wc -l""", str(count))
    tell(f"{count} new pods wait, and log: {cause}")


def test_sidecars_keep_every_key_when_all_pods_are_deleted(site: Site, sidecars: str) -> None:
    kubectl = f"kubectl -n {sidecars}"
    put_flags(site, sidecars)
    with users_of(site, sidecars) as users:
        # No old pod is left from which a new one could copy, so the keys come from the volume.
        site.run(f"{kubectl} scale statefulset/chat-store deployment/chat --replicas=0")
        site.shows(f"{kubectl} get pods -o name | wc -l", "0")
        site.run(f"{kubectl} scale deployment/chat --replicas=2")
        check_pods_wait(site, sidecars, 2, "there is no host chat-store")
        site.run(f"{kubectl} scale statefulset/chat-store --replicas=1")
        users.begin()
        check_flags(site, sidecars, "the pods get every key from the volume")
        # DNS still has the addresses of these pods when the next ones start.
        site.shows(f"""for name in chat-seeds chat-store; do {kubectl} exec chat-store-0 -- \
            busybox nslookup -type=a $name.{sidecars}.svc.cluster.local.; done | grep -c ^Name""",
                   "3")
        site.run(f"{kubectl} delete pods --all")
        users.begin()
        check_flags(site, sidecars, "the pods have every key after all pods were deleted")
    restarts = site.run(f"{kubectl} get pods -o jsonpath={{..restartCount}}").split()
    check(set(restarts) == {"0"}, "no probe has restarted a container", restarts)


def test_a_new_volume_gets_the_keys_of_the_sidecars(site: Site, sidecars: str) -> None:
    kubectl = f"kubectl -n {sidecars}"
    put_flags(site, sidecars)
    site.run(f"""{kubectl} scale statefulset/chat-store --replicas=0; {kubectl} delete pvc --all
        {kubectl} scale deployment/chat --replicas=1""")
    restart(site, sidecars, "deployment/chat")
    site.shows(f"{kubectl} get pods -o name | wc -l", "1")
    check_flags(site, sidecars, "the deploy of a single replica keeps the keys without chat-store")
    site.add_volume()
    site.run(f"{kubectl} scale statefulset/chat-store --replicas=1")
    site.shows(f"{kubectl} exec chat-store-0 -- grapevine state get {FLAGS[-1]}", FLAGS[-1])
    site.run(f"{kubectl} scale deployment/chat --replicas=0")
    site.shows(f"{kubectl} get pods {CHAT_PODS} -o name | wc -l", "0")
    site.run(f"{kubectl} scale deployment/chat --replicas=1")
    site.wait_for_rollout(sidecars, "deployment/chat")
    check_flags(site, sidecars, "the successor of the only pod gets them from the new volume")


@contextlib.contextmanager
def without_dns(site: Site) -> Iterator[None]:
    site.run("kubectl -n kube-system scale deployment/coredns --replicas=0")
    try:
        site.shows("kubectl -n kube-system get pods -o name | wc -l", "0")
        yield
    finally:
        site.run("kubectl -n kube-system scale deployment/coredns --replicas=1")
    site.wait_for_rollout("kube-system", "deployment/coredns")


def test_a_deploy_of_sidecars_waits_while_dns_is_down(site: Site, sidecars: str) -> None:
    put_flags(site, sidecars)
    with without_dns(site):
        site.run(f"kubectl -n {sidecars} rollout restart deployment/chat")
        check_pods_wait(site, sidecars, 1, "the name server did not answer")
    site.wait_for_rollout(sidecars, "deployment/chat")
    site.shows(f"kubectl -n {sidecars} get pods {CHAT_PODS} -o name | wc -l", "2")
    check_flags(site, sidecars, "the deploy continues when DNS is back, and keeps the keys")


def test_a_sidecar_with_another_key_stops_the_deploy(site: Site, sidecars: str) -> None:
    kubectl = f"kubectl -n {sidecars}"
    with users_of(site, sidecars) as users:
        users.begin()
        site.run(f"""{kubectl} delete secret chat
            kubectl() {{ command {kubectl} "$@"; }}\n{SIDECAR}
            kubectl rollout restart deployment/chat""")
        site.shows(f"{kubectl} logs -l app.kubernetes.io/name=chat -c grapevine --tail=-1 | "
                   "grep -o 'no other member' | uniq", "no other member")
        site.shows(f"{kubectl} get pods | grep -c Init", "1")
        users.check_nothing_lost("a deploy whose pod cannot join")


def on_node(site: Site, node: str) -> str:
    """The name of its daemon's pod."""
    return eventually(lambda: site.run(
        f"kubectl -n grapevine get pods -o name --field-selector spec.nodeName={node}"), node)


def ask(site: Site, arguments: str) -> str:
    """The output of a command on node1, whatever its exit code."""
    return site.attempt(f"kubectl -n grapevine exec {on_node(site, 'node1')} -c grapevine -- "
                        f"grapevine {arguments}").stdout


def wait_for_daemons(site: Site, count: int = 3) -> None:
    site.wait_for_rollout("grapevine", "daemonset/grapevine")
    for overlay in ENVIRONMENTS:
        eventually(lambda: ask(site, f"members -o {overlay}").count("alive") == count,
                   site.describe, ROLLOUT_SECONDS)


@pytest.fixture(scope="module")
def daemon_set(site: Site) -> None:
    site.run(DAEMON_SET)
    wait_for_daemons(site)


def apply_chat(site: Site, namespace: str, edit: str = "") -> None:
    """`edit` is for sed."""
    create, apply = CHAT_ON_NODES.replace("staging", namespace).splitlines()
    edited = apply.replace(" | ", f" | sed '{edit}' | ")
    site.run(f"{create}\n{RESTRICT.format(namespace)}\n{edited}")


def start_chat(site: Site, namespace: str, edit: str = "") -> Users:
    apply_chat(site, namespace, edit)
    return users_of(site, namespace)


def delete_namespaces(site: Site, *names: str) -> None:
    site.run(f"kubectl delete namespace {' '.join(names)}\n"
             f"kubectl delete pv {' '.join(f'grapevine-{name}' for name in names)}")


def check_queries_stay_apart(site: Site) -> None:
    said = site.run("""kubectl -n staging exec deployment/chat -- node --input-type=module -e '
        import { Client } from "grapevine-client";
        const [own, prod] = [new Client(), new Client({ overlay: "prod" })];
        await prod.serve("who", () => "prod");
        for (const client of [own, prod]) console.log((await client.ask("who")).answers.length);
        await Promise.all([own.close(), prod.close()]);'""")
    check(said.split() == ["0", "1"], "a query reaches only its own environment", said)


@pytest.mark.usefixtures("daemon_set")
def test_the_daemon_set_loses_nothing_in_a_deploy_and_when_it_gets_an_environment(
        site: Site) -> None:
    with start_chat(site, "prod") as users, start_chat(site, "staging") as others:
        users.begin()
        others.begin()
        nodes = site.run("kubectl -n prod get pods -o jsonpath={..nodeName}").split()
        check(len(set(nodes)) == 2, "the replicas use two daemons", nodes)
        restart(site, "prod", "deployment/chat")

        apply_chat(site, "preview")
        site.shows("kubectl -n preview logs -l app.kubernetes.io/name=chat | "
                   "grep -o \"no overlay 'preview'\" | uniq", "no overlay 'preview'")
        check(site.run("kubectl -n preview get pods -o jsonpath={..ready}") == "false false",
              "a pod that names an unknown overlay is not ready, and says why")
        site.run(PREVIEW)
        site.wait_for_rollout("grapevine", "daemonset/grapevine")
        with users_of(site, "preview") as further:
            further.begin()
            further.check_nothing_lost("the start of a further environment")
        restarts = site.run("kubectl get pods -A -l app.kubernetes.io/name=chat "
                            "-o jsonpath={..restartCount}").split()
        check(set(restarts) == {"0"}, "it has restarted no application", restarts)
        users.check_nothing_lost("a deploy and a rolling update of the daemons", ended_count=2)
        others.check_nothing_lost("the same in a second environment")
    check_queries_stay_apart(site)
    delete_namespaces(site, "prod", "staging", "preview")
    site.run("kubectl -n grapevine patch secret grapevine --patch 'data: {preview.9473: null}'")
    with start_chat(site, "staging") as users:
        users.begin()
    delete_namespaces(site, "staging")


@pytest.mark.usefixtures("daemon_set")
def test_no_user_of_an_application_administers_the_daemon(site: Site) -> None:
    site.run("kubectl create namespace root")
    for user in (0, 9471):
        site.run(f"""sed 's/default/root/; {SHARE}; s/replicas: 2/replicas: 1/
            s/runAsNonRoot: true/runAsUser: {user}/' {FILES}/chat/with-daemonset.yaml |
            kubectl apply -f -""")
        site.wait_for_rollout("root", "deployment/chat")
        site.shows(f"kubectl -n root exec deployment/chat -- {ASK_FOR_KEY}", f"{user} 403")
    check("gv1." in ask(site, "invite -o prod"), "only the daemon's own container gets the key")
    delete_namespaces(site, "root")


@pytest.fixture
def web_pods(site: Site, daemon_set: None) -> Iterator[dict[str, str]]:
    """The addresses of the reference's pod, by namespace. `shop` shares the overlay `prod`."""
    commands = read_examples(REFERENCE, (CHECKOUT / REFERENCE).read_text())[0].text
    create, *rest = commands.splitlines()
    # Kubernetes refuses a pod until its namespace has this account.
    script = "\n".join([create, "kubectl -n prod wait --for=create serviceaccount/default", *rest])
    site.run(script)
    site.run(script.replace("prod", "staging"))
    site.run(script.replace("prod", "shop").replace(" | ", f" | sed '{SHARE}' | "))
    names = (*ENVIRONMENTS, "shop")
    yield {name: site.run(f"kubectl -n {name} get pod web -o jsonpath={{..podIP}}")
           for name in names}
    delete_namespaces(site, *names)


def check_data_stays_apart(site: Site) -> None:
    def pod(namespace: str, command: str) -> str:
        return f"kubectl -n {namespace} exec web -c register -- grapevine {command}"

    for name in ENVIRONMENTS:
        for command in (f"state put flags/payments {name}", f"state set-add names {name}",
                        "state count visits 1", f"publish order {name}",
                        f"record set only-{name} yes"):
            site.run(pod(name, command))
        ask(site, f"aggregate set of-{name} --function count -o {name}")
    for namespace, name in (("prod", "prod"), ("staging", "staging"), ("shop", "prod")):
        site.shows(pod(namespace, "state get visits"), "1")
        # All data has been written by now, so the last event comes after any that has crossed.
        site.run(pod(namespace, f"publish order last-{namespace}"))
        records = "; ".join(pod(namespace, f"record list --member {node}") for node in site.nodes)
        commands = ("state get flags/payments", "state get names", "aggregate list",
                    "subscribe order --from oldest --count 2")
        for script in (f"({records})", *(pod(namespace, command) for command in commands)):
            site.shows(f"{script} | grep -o 'prod\\|staging' | sort -u", name)
    tell("keys, sets, counters, events, records and aggregates stay in their environment")


def test_nothing_crosses_between_environments(site: Site, web_pods: dict[str, str]) -> None:
    check_data_stays_apart(site)
    forward = read_examples(REFERENCE, (CHECKOUT / REFERENCE).read_text())[1].text
    address = site.run("kubectl -n grapevine get service grapevine-dns -o jsonpath={..clusterIP}")
    corefile = site.run("kubectl -n kube-system get configmap coredns -o jsonpath={.data.Corefile}")
    patch = json.dumps({"data": {"Corefile": f"{corefile}\n{forward.replace('ADDRESS', address)}"}})
    site.run(f"kubectl -n kube-system patch configmap coredns --patch '{patch}'")
    restart(site, "kube-system", "deployment/coredns")
    addresses = "| grep -o '10\\.244\\.[0-9.]*' | sort -u"
    for namespace, name, owners in (("prod", "web.service", ("prod", "shop")),
                                    ("staging", "web.service.staging", ("staging",))):
        expected = "\n".join(sorted(web_pods[owner] for owner in owners))
        inside = f"kubectl -n {namespace} exec web -c register --"
        site.shows(f"{inside} grapevine service show web {addresses}", expected)
        site.shows(f"{inside} busybox nslookup -type=a {name}.grapevine.internal {addresses}",
                   expected)


def keep_daemon_from(site: Site, node: str) -> None:
    """The DaemonSet stops the daemon there, and replaces no other one."""
    site.run(f"""kubectl label nodes --all daemon=yes --overwrite; kubectl label node {node} daemon-
        kubectl -n grapevine patch daemonset grapevine --patch '{{"spec": {{
            "updateStrategy": {{"type": "OnDelete", "rollingUpdate": null}},
            "template": {{"spec": {{"nodeSelector": {{"daemon": "yes"}}}}}}}}}}'""")
    site.shows("kubectl -n grapevine get pods -o name | wc -l", str(len(site.nodes) - 1))


def allow_daemons(site: Site) -> None:
    site.run("""kubectl -n grapevine patch daemonset grapevine --patch '{"spec": {
        "updateStrategy": {"type": "RollingUpdate"}, "template": {"spec": {"nodeSelector": null}}}}'
        """)
    wait_for_daemons(site, len(site.nodes))


def apply_chat_on(site: Site, node: str) -> None:
    edits = f"s/replicas: 2/replicas: 1/; s/^      containers:/      nodeName: {node}\\n&/"
    site.run(f"sed '{SHARE}; {edits}' {FILES}/chat/with-daemonset.yaml | kubectl apply -f -")


def start_chat_on(site: Site, node: str) -> None:
    apply_chat_on(site, node)
    site.wait_for_rollout("default", "deployment/chat")


@pytest.mark.usefixtures("daemon_set")
def test_a_daemon_that_stays_away_is_noticed_and_returns_to_a_full_node(site: Site) -> None:
    is_ready = "kubectl get pods -l app.kubernetes.io/name=chat -o jsonpath={..ready}"
    start_chat_on(site, "node3")
    keep_daemon_from(site, "node3")
    site.shows(is_ready, "false")
    eventually(lambda: "node3" in ask(site, "status"), lambda: ask(site, "status"), ROLLOUT_SECONDS)
    tell("the chat's pod is not ready, and the status names its node")
    processors = site.run("kubectl get node node3 -o jsonpath={.status.allocatable.cpu}")
    filler = {"spec": {"nodeName": "node3", "containers": [{
        "name": "filler", "image": "localhost/pause:1",
        "resources": {"requests": {"cpu": processors}}}]}}
    site.run(f"""kubectl run filler --image=localhost/pause:1 --overrides='{json.dumps(filler)}'
        kubectl wait --for=condition=Ready pod/filler --timeout=4m""")
    allow_daemons(site)
    site.shows("kubectl get pod filler --ignore-not-found -o name | wc -l", "0")
    site.shows(is_ready, "true")
    site.run("kubectl delete deployment chat")


@pytest.mark.usefixtures("daemon_set")
def test_an_update_with_a_wrong_domain_stops_at_the_first_daemon(site: Site) -> None:
    site.run(f"sed s/cluster.local/other.test/ {FILES}/daemonset.yaml | "
             "kubectl -n grapevine apply -f -")
    site.shows("kubectl -n grapevine logs -l app.kubernetes.io/name=grapevine -c environments",
               "write the domain cluster.local into the manifest")
    site.shows("kubectl -n grapevine get daemonset grapevine -o jsonpath={..numberReady}", "2")
    site.run(DAEMON_SET.splitlines()[-1])
    wait_for_daemons(site)


@pytest.mark.usefixtures("daemon_set")
def test_prometheus_scrapes_the_patched_daemons(site: Site) -> None:
    # An upgrade applies the file again, and must keep the patch.
    site.run(f"{PROMETHEUS}\n{DAEMON_SET.splitlines()[-1]}")
    wait_for_daemons(site)
    program = shutil.which("prometheus")
    assert program, "install the package prometheus"
    site.import_image("localhost/prometheus:1", Path(program), 'ENTRYPOINT ["prometheus"]')
    site.load_image("localhost/prometheus:1", "node2")
    patch = (CHECKOUT / FILES / "patches/prometheus.yaml").read_text()
    job = re.findall(r"^#(   .*\n)", patch, re.M)
    (site.clone / "prometheus.yml").write_text(textwrap.dedent("".join(job)))
    pod = {"spec": {"nodeName": "node2", "containers": [{
        "name": "prometheus", "image": "localhost/prometheus:1",
        "args": ["--config.file=/etc/prometheus/grapevine/prometheus.yml"],
        "volumeMounts": [{"name": "files", "mountPath": "/etc/prometheus/grapevine"}]}],
        "volumes": [{"name": "files", "secret": {"secretName": "prometheus"}}]}}
    site.run(f"""kubectl create secret generic prometheus --from-file=prometheus.yml \
            --from-literal=token=$(kubectl -n grapevine get secret grapevine-metrics \
                -o jsonpath={{.data.token}} | base64 -d)
        kubectl run prometheus --image=localhost/prometheus:1 --overrides='{json.dumps(pod)}'""")
    site.shows("curl -s $(kubectl get pod prometheus -o jsonpath={..podIP}):9090/api/v1/query "
               "-d 'query=sum(grapevine_ready)' | jq -r '.data.result[0].value[1]'", "3")
    code = site.run(f"curl -so /dev/null -w %{{http_code}} 192.0.2.{NODES['node1']}:9470/metrics")
    check(code == "401", "Prometheus scrapes three daemons, and others need a token", code)
    site.run("kubectl delete pod prometheus")


@pytest.mark.usefixtures("daemon_set")
def test_on_a_new_node_only_the_overlays_with_an_old_key_are_not_ready(site: Site) -> None:
    def put_key(entry: str, overlay: str) -> None:
        patch = json.dumps({"stringData": {entry: keys[overlay]}})
        site.run(f"""kubectl -n grapevine patch secret grapevine --patch '{patch}'
            kubectl -n grapevine delete {on_node(site, "node4")}""")

    keys = {overlay: ask(site, "keys generate --id 2").strip() for overlay in ENVIRONMENTS}
    for overlay, key in keys.items():
        site.run(f"kubectl -n grapevine exec {on_node(site, 'node1')} -c grapevine -- "
                 f"grapevine keys rotate -o {overlay} --key {key} --wait")
    site.add_nodes("node4")
    pod = on_node(site, "node4")
    site.shows(f"kubectl -n grapevine exec {pod} -c grapevine -- grapevine info --json | "
               "jq '[.conditions[].name] | contains([\"alone\", \"never_joined\"])'", "true")
    ready_count = "kubectl -n grapevine get daemonset grapevine -o jsonpath={..numberReady}"
    site.shows(ready_count, "3")
    put_key("staging.9472", "staging")
    site.shows(ready_count, "4")
    apply_chat(site, "staging", "s/^      containers:/      nodeName: node4\\n&/")
    site.wait_for_rollout("staging", "deployment/chat")
    delete_namespaces(site, "staging")
    apply_chat_on(site, "node4")
    site.shows("kubectl logs -l app.kubernetes.io/name=chat | grep -q 'not met another' && echo no",
               "no")
    site.shows("kubectl get pods -l app.kubernetes.io/name=chat --field-selector "
               "spec.nodeName=node4 -o jsonpath={..ready}", "false")
    put_key("keys", "prod")
    wait_for_daemons(site, 4)
    site.wait_for_rollout("default", "deployment/chat")


@pytest.mark.usefixtures("daemon_set")
def test_a_node_that_an_autoscaler_removes_is_no_problem(site: Site) -> None:
    if "node4" not in site.nodes:
        site.add_nodes("node4")
    site.run(AUTOSCALER)
    wait_for_daemons(site, 4)
    start_chat_on(site, "node4")
    site.nodes.pop("node4").close()
    site.run("kubectl delete node node4")
    eventually(lambda: re.search("node4.*dead", ask(site, "members -o prod")),
               "it is known to be dead")
    eventually(lambda: "All is well" in ask(site, "status"), lambda: ask(site, "status"))
