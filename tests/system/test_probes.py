"""Checks of gRPC against a real server, and what checks and imports take over from Consul."""

import json
import ssl

import pytest

from checked import ProbeTest
from harness.daemons import FAILED
from harness.waiting import PATIENCE


class Grpc(ProbeTest):
    def native(self, target, **check):
        self.register("shop", type="grpc", target=str(target), **check)
        return self.result("shop")

    @pytest.mark.smoke
    def test_only_what_is_serving_passes_and_the_output_says_why(self):
        port = self.serve_grpc()
        for target in (port, f"localhost:{port}/shop.Orders"):
            self.assertEqual(self.native(target), ("passing", "serving"))
        for target, words in ((f"{port}/shop.Stock", "is not serving"),
                              (f"{port}/none", 'does not know the service "none"'),
                              (self.serve_grpc(has_health=False), "has no health service"),
                              (self.serve_web(), "does not speak HTTP/2")):
            self.assert_fails(self.native(target), words)
        self.assert_fails(self.native(port, tls=True), "no TLS with")

    def test_tls_needs_a_trusted_certificate_unless_that_is_waived(self):
        port = self.serve_grpc(has_tls=True)
        self.assertEqual(self.native(port, tls=True, insecure=True), ("passing", "serving"))
        self.assert_fails(self.native(port, tls=True), "certificate verify failed")
        self.assert_fails(self.native(port), "only with TLS")
        self.assertEqual(
            self.of_consul(GRPC=f"127.0.0.1:{port}/shop.Orders", GRPCUseTLS=True,
                           TLSSkipVerify=True),
            ("passing", f"gRPC check 127.0.0.1:{port}/shop.Orders: success"))

    @pytest.mark.smoke
    def test_the_command_registers_it(self):
        port = str(self.serve_grpc())
        for flags, status in ((["--grpc"], "passing"), (["--grpc-tls"], "critical"),
                              (["--grpc-service", "shop.Stock"], "critical")):
            code, _, err = self.daemon.run(
                "service", "register", flags[0][2:], "--port", port, "--rise", "1", "--fall", "1",
                "--interval", "1h", "--check-timeout", f"{PATIENCE}s", *flags)
            self.assertEqual(code, 0, err)
            self.assertEqual(self.result(flags[0][2:])[0], status, flags)


class HttpOfConsul(ProbeTest):
    def test_outputs_have_its_form_without_secrets(self):
        web = self.serve_web()
        self.assertEqual(
            self.of_consul(HTTP=f"http://me:secret@{web}/a?key=1", Method="POST", Body="sent"),
            ("passing", f"HTTP POST http://{web}/a: 200 OK Output: POST sent None"))
        self.assertEqual(self.of_consul(HTTP=f"http://{web}/", OutputMaxSize=8)[1], "HTTP GET")
        self.assertEqual(self.of_consul(TCP=web), ("passing", f"TCP connect {web}: Success"))

    def test_the_server_name_is_sent(self):
        names = set()
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(*self.certificate())
        context.sni_callback = lambda _socket, name, _context: names.add(name)
        result = self.of_consul(HTTP=f"https://{self.serve_web(context)}/", TLSSkipVerify=True,
                                TLSServerName="shop.test")
        self.assertEqual((result[0], names), ("passing", {"shop.test"}))

    def test_redirects_are_followed_as_in_go(self):
        web = self.serve_web()
        other = web.replace("127.0.0.1", "localhost")
        for path, echo in (("303?/a", "GET  c"), ("307?a", "POST sent c"),
                           (f"308?http://{other}/a", "POST sent None"), ("hops/10", "GET  c")):
            status, output = self.of_consul(HTTP=f"http://{web}/{path}", Method="POST",
                                            Body="sent", Header={"Cookie": ["c"]})
            self.assertEqual((status, output.partition("Output: ")[2]), ("passing", echo), output)
        self.assert_fails(self.of_consul(HTTP=f"http://{web}/hops/11"), "after 10 redirects")
        self.assert_fails(self.of_consul(HTTP=f"http://{web}/hops/1", DisableRedirects=True), "302")

    def test_neither_a_redirect_nor_a_body_gets_around_the_guards(self):
        moved, publisher = f"http://{self.serve_web()}/302?", self.token("publish")
        members = f'{moved}http://{self.daemon.run_file["consul"]}/v1/agent/members'
        ready = f'http://127.0.0.1:{self.daemon.run_file["http"].rsplit(":", 1)[1]}/v1/ready'
        self.assertEqual(self.of_consul(HTTP=members)[0], "passing")
        self.assert_fails(self.of_consul(publisher, HTTP=members), "is the daemon itself")
        self.assertEqual(self.of_consul(publisher, HTTP=moved + ready)[0], "passing")
        self.assert_fails(self.of_consul(publisher, HTTP=ready, Body="x"), "is the daemon itself")
        # No interface has this address. Without the guard it would reach the server of the test.
        elsewhere = f"http://0.0.0.0:{self.port}/plain"
        self.assert_fails(self.of_consul(publisher, HTTP=moved + elsewhere), "another host")
        self.assertEqual(self.of_consul(HTTP=moved + elsewhere)[0], "passing")


class Import(ProbeTest):
    def test_the_dry_run_ends_as_the_import_which_keeps_what_consul_has(self):
        self.write("filed", 'type = "ttl"')
        self.assertEqual(self.daemon.run("reload")[0], 0)
        target, agent = f"127.0.0.1:{self.serve_grpc()}/shop.Orders", self.serve_web()
        app = {"ID": "app", "Service": "app:v1", "Port": 80, "Tags": ["b", "a"],
               "Weights": {"Passing": 3, "Warning": 2}, "EnableTagOverride": True}
        check = {"CheckID": "c", "Name": "Orders", "Notes": "mine", "ServiceID": "app",
                 "Type": "grpc"}
        self.documents["/v1/agent/services"] = json.dumps(
            {"app": app, "filed": {"ID": "filed", "Service": "filed"},
             "bad": {"ID": "bad", "Service": "bad", "Address": "a b"}})
        self.documents["/v1/agent/checks"] = json.dumps(
            {"c": {**check, "Output": f"gRPC check {target}: success"}})

        def get(path):
            return json.loads(self.consul("GET", f"agent/{path}")[1])

        trial = self.daemon.run("service", "import", "--consul", agent, "--dry-run")
        self.assertEqual(set(get("services")), {"filed"})
        self.assertEqual(trial, self.daemon.run("service", "import", "--consul", agent))
        self.assertEqual(trial[0], FAILED)
        self.assertRegex(trial[2], "(?s)'filed' is not imported.*'bad' is not imported")
        self.assertEqual({key: get("services")["app"][key] for key in app}, app)
        self.assertEqual({key: get("checks")["c"][key] for key in check}, check)
        self.assertEqual(self.result("app")[0], "passing")
