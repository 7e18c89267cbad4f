"""Templates with the instances that their host chooses."""

import pytest

from renderers import QUICK, RenderTest

POLICY = "tag:primary,tag:standby"


def template(name, read, more=QUICK):
    return (f'[template.{name}]\ntarget = "{name}"\nformat = "words"\nread.db = {{ {read} }}\n'
            'text = "{{#db}}{{host}} {{/db}}"\n' + more)


class Choices(RenderTest):
    def register(self, name):
        """A primary on one, and a standby on two."""
        for daemon, tag in ((self.one, "primary"), (self.two, "standby")):
            self.ask("PUT", f"/services/{name}", {
                "tags": [tag], "policy": POLICY, "checks": [{"type": "ttl", "ttl_ms": 3_600_000}]},
                daemon)
            self.report(name, "passing", daemon)
        self.ask("GET", f"/services/{name}?want=2")

    def report(self, name, status, daemon=None):
        self.ask("POST", f"/services/{name}/report", {"status": status}, daemon)

    def failovers(self):
        return [each["service"] for each in self.ask("GET", "/status").json["failovers"]]

    def test_a_file_fails_over_and_returns_and_the_others_keep_the_agreed_list(self):
        self.register("db")
        render = self.renderer(
            template("chosen", 'service = "db", choose = true') +
            template("agreed", 'service = "db"') +
            # The policy would leave nothing of these if it came before the filter.
            template("standby", 'service = "db", choose = true, tags = ["standby"]') +
            template("labelled", 'service = "db", choose = true, hosts = ["label:role=db"]'))
        render.run("--once")
        texts = [render.read(name) for name in ("chosen", "agreed", "standby", "labelled")]
        self.assertEqual(texts, ["one ", "one two ", "two ", "one "])
        render.start().expect_in("log", "has settled")
        self.report("db", "critical")
        render.expect("chosen", "two ")
        self.report("db", "passing")
        render.expect("agreed", "one two ")
        render.expect("chosen", "one ")
        render.expect_in("log", "db on one is passing, db on two is avoided")
        self.assertNotIn("template_held (chosen)", render.read("log"))

    @pytest.mark.smoke
    def test_a_drain_ends_when_the_program_has_the_standby(self):
        self.register("queue")
        slow = 'reload = ["sh", "-c", "sleep 1; cp out loaded"]'
        render = self.renderer(template("out", 'service = "queue", choose = true', slow), self.two)
        render.start().expect("loaded", "one ")
        render.wait(lambda: "renderer" in self.ask("GET", "/services/queue/readers").text)
        self.ask("PUT", "/services/queue/maintenance", {})
        answer = self.ask("POST", "/services/queue/confirm", {"drain": True, "wait_ms": 50_000})
        self.assertEqual((answer.json["is_confirmed"], render.read("loaded")), (True, "two "))

    def test_the_daemon_does_not_choose_for_an_agreed_list(self):
        self.register("ensemble")
        render = self.renderer(template("out", 'service = "ensemble"'))
        render.start().expect("out", "one two ")
        self.report("ensemble", "critical")
        render.expect("out", "two ")
        # A daemon follows the failovers of the services whose hosts it pings.
        self.assertNotIn("ensemble", self.failovers())
        self.ask("GET", "/services/ensemble")
        render.wait(lambda: "ensemble" in self.failovers())

    def test_the_outdated_file_of_a_renderer_that_ended_right_after_its_start_is_a_problem(self):
        # The daemon looks at its renderers once a second, so it can meet one of them by chance.
        names = ("brief-a", "brief-b", "brief-c")
        for name in names:
            self.ask("PUT", f"/services/{name}", {"port": 1})
            render = self.renderer(
                '[template.t]\ntarget = "out"\nformat = "words"\ntext = "{{#s}}{{port}}{{/s}}"\n'
                f'read.s = {{ service = "{name}", choose = true }}\n{QUICK}')
            render.start().expect("out", "1")
            render.stop()
            render.wait(lambda: "not connected" in self.one.run("service", "readers", name)[1])
            self.ask("PUT", f"/services/{name}", {"port": 2})
        for name in names:
            render.wait(lambda: f"no present instance of {name}" in self.ask("GET", "/status").text)
