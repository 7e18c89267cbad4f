"""The Ansible role on two hosts with systemd, and the Chef cookbook: `./dev test provisioning`.

Each host runs Ansible for itself. Debian has no package of Chef, so Ruby runs the parts of the
cookbook that need none.
"""

import contextlib
import json
import re
import shlex
import shutil
from pathlib import Path

import pytest

from harness.agents import KEY, OTHER_KEY
from harness.claims import check, tell
from machines import Machine, Machines
from package import CHECKOUT, output_of
from templates import blank_root

pytestmark = pytest.mark.timeout(1800)

CONFIG = "/etc/grapevine/grapevine.toml"
PID = "systemctl show --value -p MainPID grapevine"
COOKBOOK = CHECKOUT / "examples/chef/grapevine"
SEEDS: dict[str, object] = {"seeds": ["alpha.example", "beta.example"]}
PASSWORD = "password-of-a-check"
# Parts of the keys, so that a key that is cut short is found too.
SECRETS = [KEY[2:22], OTHER_KEY[2:22], PASSWORD]
Pair = tuple[Machine, Machine]


def play(machine: Machine, *flags: str, **variables: object) -> tuple[int | None, str]:
    """The number of changes, or None after a failure; and the most detailed output."""
    (machine.root / "srv/ansible/test.json").write_text(
        json.dumps({f"grapevine_{name}": value for name, value in {**SEEDS, **variables}.items()}))
    # The runs of these tests together would pass the unit's limit of five starts in a minute.
    machine.run("systemctl reset-failed")
    done = machine.attempt(f"""cd /srv/ansible; export LC_ALL=C.UTF-8 ANSIBLE_PIPELINING=1
        ansible-playbook -i inventory.yml site.yml -e @secrets.yml --vault-password-file password \
            -e @test.json -c local --limit $HOSTNAME.example --diff -vvv {shlex.join(flags)}""",
                           seconds=600)
    logs = done.stdout + machine.run("journalctl --all --output export | tr -cd '[:print:]'")
    check(not any(secret in logs for secret in SECRETS), "no secret is in output or journal")
    changes = None if done.returncode else int(re.findall(r"changed=(\d+)", done.stdout)[-1])
    return changes, done.stdout


def check_changes(claim: str, machine: Machine, **variables: object) -> None:
    changes, said = play(machine, **variables)
    check(bool(changes), claim, said[-4000:])


def check_fails(claim: str, reason: str, machine: Machine, **variables: object) -> None:
    changes, said = play(machine, **variables)
    check(changes is None and reason in said.rpartition("\nTASK [")[2], claim, said[-4000:])


@pytest.fixture(scope="module")
def site(resources: contextlib.ExitStack, deb: Path) -> Pair:
    """The hosts of the example's inventory, after their first run."""
    alpha, beta = Machines(resources).add_with_names(("alpha", "beta"), blank_root())
    for machine in (alpha, beta):
        example = machine.root / "srv/ansible"
        shutil.copytree(CHECKOUT / "examples/ansible", example)
        shutil.copy(deb, example / "grapevine.deb")
        (example / "key").write_text(f"{KEY}\n")
        machine.run("""cd /srv/ansible; echo test > password
            LC_ALL=C.UTF-8 ansible-vault encrypt_string --vault-password-file password \
                --stdin-name grapevine_key < key > secrets.yml
            systemd-run python3 -m http.server --directory /mnt 8080""")
    tell(alpha.run("dpkg-query --show ansible-core"))
    check_changes("the first host is installed", alpha, members_min=1)
    check_changes("the second host is installed", beta)
    return alpha, beta


def test_the_role_installs_joins_and_registers(site: Pair) -> None:
    alpha, beta = site
    alpha.shows("both are members", "grapevine members --status alive | grep -c ' alive '", "2")
    alpha.run("grapevine service wait web --timeout 60s")
    beta.shows("the key is private", f"stat -c '%U %a' {CONFIG}", "grapevine 600")


def test_a_second_run_changes_nothing(site: Pair) -> None:
    _, beta = site
    pid = beta.run(PID)
    for flags in ("", "--check"):
        changes, said = play(beta, *flags.split())
        check(changes == 0 and beta.run(PID) == pid, f"no change {flags}", said[-4000:])


def test_services_change_without_a_restart(site: Pair) -> None:
    alpha, beta = site
    pid = beta.run(PID)
    for claim in ("a bad service file fails the run", "and the next run"):
        check_fails(claim, "prot", beta, services={"shop": "name = 'shop'\nprot = 1\n"})
    shop = ("name = 'shop'\nport = 8080\n[[checks]]\ntype = 'http'\n"
            f"target = 'http://user:{PASSWORD}@127.0.0.1:8080/'\n")
    check_changes("the file is corrected", beta, services={"shop": shop})
    alpha.run("grapevine service wait shop --timeout 60s")
    check_changes("the file is removed", beta, services={"shop": ""})
    alpha.shows("only the other service is left",
                "grapevine sql 'select * from services' |& grep -Eow 'web|shop' | sort -u", "web")
    check(beta.run(PID) == pid, "the daemon was not restarted")


def test_only_a_setting_that_needs_it_restarts_the_daemon(site: Pair) -> None:
    alpha, beta = site
    labels = "grapevine members --label rack={} --status alive | grep -c beta"
    dns = "[dns]\nbind = '127.0.0.1:8600'\n"
    pid = beta.run(PID)
    check_changes("the role sets a label", beta, labels={"rack": "a"})
    alpha.shows("the other host sees it", labels.format("a"), "1")
    check(beta.run(PID) == pid, "without a restart")
    check_changes("the role sets dns.bind", beta, labels={"rack": "a"}, settings=dns)
    beta.run("grapevine info --json | grep 127.0.0.1:8600")

    shutil.copy(COOKBOOK / "libraries/command.rb", beta.root / "srv")
    apply = "ruby -r /srv/command.rb -e GrapevineCommand.apply_configuration"
    pid = beta.run(PID)
    beta.run(f"""sed -i '/rack/s/"a"/"b"/' {CONFIG}; {apply}""")
    alpha.shows("the cookbook applies a label", labels.format("b"), "1")
    check(beta.run(PID) == pid, "without a restart")
    beta.run(f"sed -i s/:8600/:8601/ {CONFIG}; {apply}; grapevine info --json | grep :8601")
    beta.run(f"systemctl stop grapevine; {apply}; systemctl is-active grapevine")


def apply_with_cookbook(machine: Machine, edit: str) -> str:
    """The command that does what the recipe does around its template, which `edit` replaces."""
    shutil.copy(COOKBOOK / "libraries/command.rb", machine.root / "srv")
    ruby = (f"restore = GrapevineCommand.remember('{CONFIG}'); system(ARGV[0], exception: true); "
            "GrapevineCommand.apply_configuration(restore)")
    return shlex.join(["ruby", "-r", "/srv/command.rb", "-e", ruby, edit])


def test_a_refused_setting_is_taken_back_without_a_restart(site: Pair) -> None:
    alpha, beta = site
    play(beta)
    state = (f"{PID}; sha256sum {CONFIG}; stat -c '%U %a' {CONFIG}; ls /etc/grapevine; "
             "grapevine info --json | grep -Eo '(reload|overlay)_failed' || true")
    before = beta.run(state)
    # The daemon refuses the first table as a change of its overlay, and cannot start the second.
    other = f"[overlay.other]\nkeys = ['{OTHER_KEY}']\nbind = '127.0.0.1:%d'\n"
    for reason, edit in (("eth9", f"echo \"bind = 'eth9:9471'\" >> {CONFIG}"),
                         ("9471", f"printf %s {shlex.quote(other % 9471)} >> {CONFIG}")):
        beta.refuses("the cookbook gives the reason", apply_with_cookbook(beta, edit), reason)
        check(beta.run(state) == before, "it leaves the file and the daemon as they were")
    for claim in ("the role gives the reason", "also in the next run"):
        check_fails(claim, "eth9", beta, labels={"rack": "refused"},
                    settings="[dns]\nbind = '127.0.0.1:8602'\noverlay = 'prod'\n" +
                    other.replace("127.0.0.1", "eth9") % 9472)
        check(beta.run(state) == before, "it leaves the file and the daemon as they were")
    alpha.shows("the host is a member, without the label of the refused file",
                "grapevine members --status alive | grep beta | grep -vc refused", "1")


def test_a_setting_with_which_the_daemon_does_not_start_is_taken_back(site: Pair) -> None:
    alpha, beta = site
    play(beta)
    before = beta.run(f"sha256sum {CONFIG}; systemctl is-active grapevine")
    settings = "start_patience = '0s'\nhttp.bind = '198.51.100.1:9470'\n"  # Not this host's.
    edit = f"(printf %s {shlex.quote(settings)}; cat {CONFIG}) > /srv/new; cat /srv/new > {CONFIG}"
    beta.refuses("the cookbook fails", apply_with_cookbook(beta, edit), "previous file is back")
    check(beta.run(f"sha256sum {CONFIG}; systemctl is-active grapevine") == before, "and restores")
    check_fails("the role fails", "previous file is back", beta, settings=settings)
    check(beta.run(f"sha256sum {CONFIG}; systemctl is-active grapevine") == before, "and restores")
    alpha.shows("the host is a member", "grapevine members --status alive | grep -c beta", "1")


def test_a_bad_service_file_does_not_stop_a_change_of_settings(site: Pair) -> None:
    _, beta = site
    spoil = "echo 'prot = 1' > /etc/grapevine/services.d/shop.toml"
    pid = beta.run(f"{spoil}; {PID}")
    beta.run(apply_with_cookbook(beta, f"sed -i '1i labels.row = \"a\"' {CONFIG}"))
    check_changes("the role sets a label, and removes the file", beta, labels={"row": "b"},
                  services={"shop": ""})
    check(beta.run(f"{spoil}; {PID}") == pid, "neither tool has restarted the daemon")
    dns = "grapevine info --json | grep 127.0.0.1:"
    edit = f"printf \"[dns]\\nbind = '127.0.0.1:8603'\" >> {CONFIG}"
    beta.run(f"{apply_with_cookbook(beta, edit)}; {dns}8603")
    check_changes("the role also restarts for dns.bind", beta, services={"shop": ""},
                  settings="[dns]\nbind = '127.0.0.1:8604'\n")
    beta.run(f"{dns}8604")


def test_a_stopped_daemon_is_started(site: Pair) -> None:
    _, beta = site
    beta.run("systemctl stop grapevine")
    check_changes("the role starts a stopped daemon", beta)
    pid = beta.run(f"systemctl reset-failed; systemctl stop grapevine; {PID}")
    check(beta.run(f"{apply_with_cookbook(beta, 'true')}; {PID}") != pid, "so does the cookbook")


def test_a_missing_script_of_a_template_is_shown(site: Pair) -> None:
    _, beta = site
    warning = "/etc/grapevine/render.d/later.sh, which is missing"
    changes, said = play(beta, render={"later": "[handler.a]\nquery='a'\ncommand=['./later.sh']"})
    check(bool(changes) and warning in said.partition("Show the warnings")[2],
          "the role succeeds with a warning", said[-4000:])
    shutil.copy(COOKBOOK / "libraries/command.rb", beta.root / "srv")
    said = beta.run("ruby -r /srv/command.rb -e 'p(GrapevineCommand.check_render { puts _1 })'")
    check(warning in said and said.endswith("true"), "so does the cookbook", said)
    check_changes("the handler is removed", beta, render={"later": ""})


def test_templates_and_handlers_are_installed_changed_and_removed(site: Pair) -> None:
    alpha, beta = site
    source = beta.root / "srv/ansible/peers.toml"
    template = ("[template.peers]\ntarget = '/etc/opt/peers'\nformat = 'words'\n"
                "read.peers = { members = true, hosts = ['rack=7'] }\n"
                f"text = '{PASSWORD} " + "{{#peers}}{{FIELD}}{{/peers}}'\n")
    (beta.root / "srv/kernel.toml").write_text(
        "[handler.kernel]\nquery = 'kernel'\ncommand = ['uname']\n")
    render = {"peers": "{{ lookup('file', 'peers.toml') }}", "kernel": "/srv/kernel.toml"}
    wanted: dict[str, object] = {"render": render, "render_folders": ["/etc/opt"],
                                 "labels": {"rack": 7}}
    source.write_text(template.replace("FIELD", "name"))
    check_changes("a template and a handler are installed", beta, **wanted)
    beta.shows("the template finds the label", "cat /etc/opt/peers", f"{PASSWORD} beta")
    alpha.shows("the handler answers", "grapevine query kernel | grep -o Linux", "Linux")
    pid = beta.run(f"{PID}-render")

    source.write_text(template.replace("FIELD", "adress"))
    for claim in ("a bad template fails the run", "and the next run"):
        check_fails(claim, "'adress' is not known", beta, **wanted)
    source.write_text(template.replace("FIELD", "address"))
    check_changes("the template is corrected", beta, **wanted)
    beta.shows("its file follows", "cat /etc/opt/peers", f"{PASSWORD} 192.0.2.2")
    check_changes("both are removed", beta, render=dict.fromkeys(render, ""),
                  render_folders=["/etc/opt"])
    beta.shows("no file is left", "ls /etc/grapevine/render.d", "")
    check(beta.run(f"{PID}-render") == pid, "the renderer was not restarted")


def test_a_missing_folder_is_named_before_anything_changes(site: Pair) -> None:
    _, beta = site
    shutil.copy(COOKBOOK / "libraries/command.rb", beta.root / "srv")
    ruby = "ruby -C / -r /srv/command.rb -e 'p GrapevineCommand.folder_error(ARGV)' /etc/opt"
    beta.shows("the cookbook accepts a folder", ruby, "nil")
    for bad in ("/etc/defualt", "/etc/passwd", "."):
        reason = f"{bad} is not the absolute path of a folder"
        changes, said = play(beta, render={"peers": ""}, render_folders=["/etc/opt", bad],
                             labels={"rack": "new"})
        check(changes is None and reason in said and " changed=0 " in said,
              f"the role refuses {bad}", said[-4000:])
        check(reason in beta.run(f"{ruby} {bad}"), "so does the cookbook")


def test_the_pipeline_refuses_settings_without_the_group_of_the_socket(site: Pair) -> None:
    _, beta = site
    shutil.copy(COOKBOOK.with_name("pipeline") / "libraries/settings.rb", beta.root / "srv")
    for settings, is_refused in (("[dns]\nbind = '127.0.0.1:8600'\n", True),
                                 ("[http]\n# socket_group = 'grapevine'\n", True),
                                 ("http.socket_group = 'grapevine-users'", True),
                                 ('[dns]\n[http]\nsocket_group = "grapevine"\n', False)):
        variables = json.dumps({"pipeline_role": "ingest", "grapevine_settings": settings})
        # This host has no pipeline.deb, so a run that passes the check ends there.
        said = beta.attempt(f"""cd /srv/ansible; LC_ALL=C.UTF-8 ansible-playbook -i beta, \
            -c local pipeline.yml -e {shlex.quote(variables)}""").stdout
        check(("Add socket_group" if is_refused else "pipeline.deb") in said and
              " changed=0 " in said, f"the role judges {settings!r}", said)
        done = beta.attempt("ruby -r /srv/settings.rb -e 'PipelineSettings.check(ARGV[0])' " +
                            shlex.quote(settings))
        check("Add socket_group" in done.stdout if is_refused else done.returncode == 0,
              "so does the cookbook", done.stdout)


def test_a_bad_key_fails_the_run(site: Pair) -> None:
    _, beta = site
    state = f"{PID}; sha256sum {CONFIG}"
    before = beta.run(state)
    check_fails("a missing key is named", "grapevine_key", beta, key="")
    check_fails("an invalid key is explained", "too short", beta, key=KEY[:-5])
    check(beta.run(state) == before, "neither has changed anything")
    check_fails("with another overlay's key it does not join", "has joined", beta,
                key=OTHER_KEY, join_seconds=2)
    check_changes("with the right key it joins again", beta)


def test_admission_is_switched_on_and_no_run_locks_a_host_out(site: Pair) -> None:
    alpha, beta = site
    operators = [alpha.run("grapevine operator new --out /srv/ops.key 2>/dev/null").strip()]
    rule = "grapevine {} --operator-key /srv/ops.key"
    for machine in (alpha, beta):
        check_changes("the operator is named", machine, operators=operators)
    alpha.run(rule.format("admit '*'") + " && " + rule.format("admission enforce"))
    check_changes("admission is required", beta, operators=operators, admission=True)
    check_fails("a run without the operator is refused", "operators", beta)
    invitation = alpha.run(rule.format("invite") + " 2>/dev/null").strip()
    beta.run("systemctl stop grapevine && rm /var/lib/grapevine/state.db*")
    check_changes("a host with a new disk joins by an invitation", beta, operators=operators,
                  admission=True, invitation=invitation)


def leave_the_overlay(site: Pair) -> None:
    for machine in site:
        machine.run(f"systemctl stop grapevine && rm /var/lib/grapevine/state.db* && : > {CONFIG}"
                    " && systemctl reset-failed && systemctl start grapevine")


def test_the_short_way_needs_only_an_invitation(site: Pair) -> None:
    alpha, beta = site
    leave_the_overlay(site)
    invitation = alpha.run("grapevine init prod --uses 50 2>/dev/null").split()[2]
    # From its beginning, because it ends with the operator's public key, which the log shows.
    SECRETS.append(invitation.partition("gv2.")[2][:30])
    short: dict[str, object] = {"key": "", "seeds": [], "invitation": invitation}
    check_fails("a damaged invitation is explained", "cut short", beta,
                **(short | {"invitation": invitation[:-5]}))
    check_changes("a host joins", beta, **short)
    check_changes("the first host gets its file", alpha, **short)
    for machine in (alpha, beta):
        changes, said = play(machine, **short)
        check(changes == 0, "a second run changes nothing", said[-4000:])
    check_fails("the error names a resolver to install", "install -y dnsmasq", beta,
                dns=True, **short)
    check_changes("settings of the overlay add to it", beta, **short,
                  settings="[overlay.prod]\nservice_policy = 'all'\n")
    alpha.run("grapevine service wait web --timeout 60s")


def test_the_library_of_the_cookbook_gives_reasons_and_no_secrets(site: Pair) -> None:
    alpha, beta = site
    leave_the_overlay(site)
    shutil.copy(COOKBOOK / "libraries/command.rb", beta.root / "srv")
    invitation = alpha.run("grapevine init prod 2>/dev/null").split()[2]
    expired = alpha.run("grapevine invite --expires 1s 2>/dev/null")
    secrets = SECRETS + [each.partition("gv2.")[2][:30] for each in (invitation, expired)]

    def ruby(call: str) -> str:
        return f"ruby -r /srv/command.rb -e {shlex.quote(f'p GrapevineCommand.{call}')}"

    def check_raises(claim: str, call: str, reason: str) -> None:
        done = beta.attempt(ruby(call))
        check(done.returncode != 0 and reason in done.stdout and
              not any(secret in done.stdout for secret in secrets), claim, done.stdout)

    beta.run(f"""umask 077; printf '[overlay.a]\\nkeys = ["{KEY}"]\\nseds = []' > /srv/bad.toml""")
    check_raises("a misspelt setting is named", "check_configuration('/srv/bad.toml')", "seds")
    beta.shows("a good file passes", ruby(f"check_configuration('{CONFIG}')"), "true")
    check_raises("a damaged invitation is explained", f"join('{invitation[:-5]}', 60)", "cut short")
    beta.run("sleep 2")  # Only the clock ends an invitation.
    check_raises("so is an expired one", f"join('{expired}', 60)", "expired")
    beta.shows("the host must still join", ruby("must_join?('prod')"), "true")
    beta.run(ruby(f"join('{invitation}', 60)"))
    beta.shows("a member need not", ruby("must_join?('prod')"), "false")
    check_raises("a missing resolver is explained", "enable_dns", "install -y dnsmasq")


def test_the_cookbook_is_ruby_and_the_daemon_accepts_its_files(site: Pair) -> None:
    for file in COOKBOOK.parent.rglob("*.rb"):
        output_of("ruby", "-c", file)
    node = json.loads(COOKBOOK.with_name("node.json").read_text())["grapevine"]
    render = """default = {'grapevine' => {}}
        eval File.read('attributes/default.rb')
        default['grapevine'].merge(JSON.parse(ENV['NODE'])).each do |name, value|
          instance_variable_set("@#{name}", value)
        end
        puts ERB.new(File.read('templates/grapevine.toml.erb')).result(binding)"""
    alpha, _ = site
    (alpha.root / "srv/chef.toml").write_text(output_of(
        "ruby", "-C", COOKBOOK, "-rerb", "-rjson", "-e", render,
        NODE=json.dumps({**node, **SEEDS, "key": KEY, "admission": True, "labels": {"rack": "r7"},
                         "operators": [KEY.partition(":")[2]]})))
    (alpha.root / "srv/chef.d").mkdir()
    (alpha.root / "srv/chef.d/web.toml").write_text(node["services"]["web"])
    shown = alpha.run("grapevine agent --check --config /srv/chef.toml --services /srv/chef.d")
    check("beta.example" in shown, "the configuration has the seeds", shown)
    check("required" in shown, "the configuration requires admission", shown)
    check("r7" in shown, "the configuration has the label", shown)
    tell("not run: Chef itself")
