"""Lints and renders the chart, and runs the rendered commands and probes as processes. No Kubernetes takes part.

Usage: helm.py HELM WEED. It enters network and mount namespaces of its own, where the usual ports are free.

A pod is a process in its own PID namespace, with an address on loopback and a name in /etc/hosts. Two things differ from the manifest:
mount paths become temporary directories, and 0.0.0.0 becomes the pod's address.
"""
import base64
import http.server
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time

import yaml

if sys.argv[1] != "--isolated":
    os.execvp("unshare", ["unshare", *(["--map-root-user"] if os.geteuid() else []), "--net", "--mount",
                          sys.executable, "-u", __file__, "--isolated", *sys.argv[1:]])

HELM, WEED = shutil.which(sys.argv[2]), os.path.abspath(sys.argv[3])
CHART = pathlib.Path(__file__).resolve().parent.parent / "helm"
NAMESPACE = "store"
VALUES = {
    "buckets": ["photos", "private"],
    "users": [{"name": "app", "actions": ["Read:photos", "Write:photos"]}, {"name": "anonymous", "actions": ["Read:photos/public"]}],
    "serviceMonitor": {"enabled": True},
    "ingress": {"enabled": True, "host": "s3.example.com", "tlsSecret": "tls"},
    "website": {"enabled": True, "domains": ["sites.example.com"], "ingress": {"enabled": True, "hosts": ["www.example.org"], "tlsSecret": "sites"}},
    "extraEnv": [{"name": "WEED_PULSE_SECONDS", "value": "1"}],
}
KINDS = {"v1": ["Secret", "Service"], "apps/v1": ["StatefulSet"], "policy/v1": ["PodDisruptionBudget"], "networking.k8s.io/v1": ["Ingress"],
         "monitoring.coreos.com/v1": ["ServiceMonitor"]}
DISCOVERY = {
    "/version": {"major": "1", "minor": "33", "gitVersion": "v1.33.0"},
    "/api": {"kind": "APIVersions", "versions": ["v1"]},
    "/apis": {"kind": "APIGroupList", "groups": [
        {"name": group.split("/")[0], "versions": [{"groupVersion": group, "version": "v1"}]} for group in KINDS if group != "v1"]},
} | {
    ("/api/" if group == "v1" else "/apis/") + group: {"kind": "APIResourceList", "groupVersion": group, "resources": [
        {"name": kind.lower() + "s", "kind": kind, "namespaced": True, "verbs": ["get"]} for kind in kinds]}
    for group, kinds in KINDS.items()
}
temporary = tempfile.TemporaryDirectory(prefix="weed-helm-")
scratch = pathlib.Path(temporary.name)
installed = {}  # the Secrets that the mock of the API server has, by name
pods = []


class APIServer(http.server.BaseHTTPRequestHandler):
    """Serves as much of Kubernetes' API as Helm's lookup function needs."""

    def do_GET(self):
        path = self.path.split("?")[0]
        body = DISCOVERY.get(path) or installed.get(path.removeprefix(f"/api/v1/namespaces/{NAMESPACE}/secrets/"))
        self.send_response(200 if body else 404)
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(json.dumps(body or {"kind": "Status", "apiVersion": "v1", "status": "Failure", "reason": "NotFound", "code": 404}).encode())

    def log_message(self, *_):
        pass


def helm(values, *args, chart=CHART):
    (scratch / "values.json").write_text(json.dumps(values))
    return subprocess.run([HELM, *args, chart, "-n", NAMESPACE, "-f", scratch / "values.json"], capture_output=True, text=True,
                          env={"HOME": str(scratch), "KUBECONFIG": str(scratch / "kubeconfig")})


def render(values):
    """Returns the objects of the release "weed" by kind and name."""
    lint = helm(values, "lint", "--strict")
    assert lint.returncode == 0, lint.stdout + lint.stderr
    done = helm(values, "template", "--dry-run=server", "--disable-openapi-validation", "--take-ownership", "weed")
    assert done.returncode == 0, done.stderr
    return {(o["kind"], o["metadata"]["name"]): o for o in yaml.safe_load_all(done.stdout) if o}


def secret(objects, name, key):
    return base64.b64decode(objects["Secret", name]["data"][key]).decode()


def key_of(objects, name):
    return secret(objects, name, "AWS_ACCESS_KEY_ID") + ":" + secret(objects, name, "AWS_SECRET_ACCESS_KEY")


def wait_for(what, condition):
    deadline = time.monotonic() + 90
    while not condition():
        assert time.monotonic() < deadline, f"timed out: {what}"
        time.sleep(0.1)


def curl(*args):
    """Returns the status and the body of a response."""
    out = subprocess.run(["curl", "-s", "-m", "20", "--noproxy", "*", "-w", "%{http_code}", *args], capture_output=True).stdout
    return int(out[-3:]), out[:-3]


class Pod:
    def __init__(self, objects, number, disks):
        spec = objects["StatefulSet", "weed"]["spec"]
        self.container = spec["template"]["spec"]["containers"][0]
        self.name, self.address = f"weed-{number}", f"127.0.1.{number + 1}"
        self.log = scratch / f"{disks}-{self.name}.log"
        assert objects["Service", spec["serviceName"]]["spec"]["publishNotReadyAddresses"]

        self.env = {}
        for variable in self.container["env"]:
            source = variable.get("valueFrom", {})
            if "secretKeyRef" in source:
                self.env[variable["name"]] = secret(objects, **source["secretKeyRef"])
            elif "fieldRef" in source:
                self.env[variable["name"]] = {"metadata.name": self.name}[source["fieldRef"]["fieldPath"]]
            else:
                self.env[variable["name"]] = variable["value"]

        root = scratch / disks / self.name
        args = [re.sub(r"\$\((\w+)\)", lambda m: self.env[m[1]], arg).replace("0.0.0.0", self.address) for arg in self.container["args"]]
        secrets = {v["name"]: v["secret"]["secretName"] for v in spec["template"]["spec"]["volumes"] if "secret" in v}
        claims = [claim["metadata"]["name"] for claim in spec["volumeClaimTemplates"]]
        self.env["TMPDIR"] = "/nonexistent"  # the root of a pod is read-only, unless a volume is mounted at /tmp
        for mount in self.container["volumeMounts"]:
            directory = root / mount["name"]
            if mount["mountPath"] == "/tmp":
                self.env["TMPDIR"] = str(directory)
            else:
                args = [arg.replace("=" + mount["mountPath"], f"={directory}") for arg in args]
            directory.mkdir(parents=True, exist_ok=True)
            if mount["name"] in claims:
                (directory / "lost+found").mkdir(exist_ok=True)
            elif mount["name"] in secrets:
                for key in objects["Secret", secrets[mount["name"]]]["data"]:
                    (directory / key).write_text(secret(objects, secrets[mount["name"]], key))
        args = [arg.replace("-disks=/", f"-disks={root}/") for arg in args]  # each claim is named like its mount point
        assert os.path.isdir(self.env["TMPDIR"]), "backups and restores need a place for temporary files"
        with open(self.log, "a") as log:
            self.process = subprocess.Popen(["unshare", "--pid", "--fork", "--mount-proc", WEED, *args],
                                            env=self.env | {"PATH": os.environ["PATH"]}, cwd=root, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        pods.append(self)
        wait_for(f"the startup probe of {self.name}", lambda: self.probe("startupProbe"))
        with open("/etc/hosts", "a") as hosts:  # only now: in Kubernetes, too, a new pod may run before its name is known
            print(self.address, f"{self.name}.{spec['serviceName']}.{NAMESPACE}.svc.cluster.local", file=hosts)

    def pid(self):
        return pathlib.Path("/proc/{0}/task/{0}/children".format(self.process.pid)).read_text().strip()

    def url(self, port, path):
        number = next(p["containerPort"] for p in self.container["ports"] if p["name"] == port)
        return f"http://{self.address}:{number}{path}"

    def probe(self, name):
        assert self.process.poll() is None, f"{self.name} has ended"
        probe = self.container[name]
        if "httpGet" in probe:
            return curl(self.url(probe["httpGet"]["port"], probe["httpGet"]["path"]))[0] == 200
        program, *args = probe["exec"]["command"]
        assert program == "/usr/bin/weed", "the image has no other program"
        return subprocess.run(["nsenter", "-t", self.pid(), "--pid", "--mount", WEED, *args], capture_output=True).returncode == 0

    def s3(self, key, path, *args):
        return curl("--aws-sigv4", "aws:amz:us-east-1:s3", "-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD", "-u", key, self.url("s3", path), *args)

    def end(self, how):
        """Sends a signal to the server, and returns its exit code."""
        if self.process.poll() is None:
            os.kill(int(self.pid()), how)
        return self.process.wait(90)

    def stop(self):
        assert self.end(signal.SIGTERM) == 0, f"{self.name} has failed at SIGTERM"


def all_ready(running):
    for pod in running:
        wait_for(f"the readiness probe of {pod.name}", lambda: pod.probe("readinessProbe"))
        assert pod.probe("livenessProbe")


def put(objects, pod, path):
    wait_for(f"PUT {path}", lambda: pod.s3(key_of(objects, "weed-user-app"), path, "-T", scratch / "object")[0] == 200)


def get(objects, pod, path):
    wait_for(f"GET {path}", lambda: pod.s3(key_of(objects, "weed-user-app"), path) == (200, (scratch / "object").read_bytes()))


def check_access(objects, running):
    put(objects, running[0], "/photos/public")
    for pod in running:
        get(objects, pod, "/photos/public")
        assert curl(pod.url("s3", "/photos/public"))[0] == 200
        assert pod.s3(key_of(objects, "weed-user-app"), "/private/a", "-T", scratch / "object")[0] == 403
        wait_for("the second bucket", lambda: pod.s3(key_of(objects, "weed"), "/private")[0] == 200)
        assert curl(pod.url("filer", "/"))[0] == curl(pod.url("master", "/dir/assign"))[0] == 401
        for endpoint in objects["ServiceMonitor", "weed"]["spec"]["endpoints"]:
            login = ":".join(secret(objects, **endpoint["basicAuth"][part]) for part in ("username", "password"))
            url = pod.url(endpoint["port"], endpoint["path"])
            assert b"weed_request_seconds" in curl("-u", login, url)[1] and curl(url)[0] == 401, url


def check_values():
    print("values")
    plain = render({})
    version = subprocess.check_output([WEED, "version"], text=True).split()[1]
    assert plain["StatefulSet", "weed"]["spec"]["template"]["spec"]["containers"][0]["image"] == f"weed:{version}"
    assert {kind for kind, _ in plain} == {"StatefulSet", "Service", "Secret"}
    own = render({"replicas": 5, "existingSecret": "own", "antiAffinity": "preferred", "podSecurityContext": {"runAsUser": 1000, "fsGroup": None}})
    spec = own["StatefulSet", "weed"]["spec"]["template"]["spec"]
    assert spec["securityContext"]["runAsUser"] == 1000 and "fsGroup" not in spec["securityContext"]
    assert ("Secret", "weed") not in own and spec["containers"][0]["env"][1]["valueFrom"]["secretKeyRef"]["name"] == "own"
    assert own["PodDisruptionBudget", "weed"]["spec"]["maxUnavailable"] == 1
    user = {"name": "a", "actions": ["Read"]}
    for values, why in [({"replicas": 2}, "3 and more"), ({"replica": 3}, "replica"), ({"persistence": {"disks": 2}}, "3 disks"),
                        ({"survive": 1}, "three pods"), ({"survive": 2, "replicas": 5}, "single pod"), ({"survive": 2, "persistence": {"disks": 4}}, "five disks"),
                        ({"buckets": ["A"]}, "buckets"), ({"website": {"ingress": {"enabled": True}}}, "website.enabled"),
                        ({"ingress": {"enabled": True}}, "ingress.host"), ({"users": [user, user]}, "twice")]:
        done = helm(values, "template", "weed")
        assert done.returncode != 0 and why in done.stderr, (values, done.stderr)


def check_memory():
    def memory(values):
        resources = render(values)["StatefulSet", "weed"]["spec"]["template"]["spec"]["containers"][0]["resources"]
        return [resources.get(kind, {}).get("memory") for kind in ("requests", "limits")]

    twelve = {"persistence": {"disks": 12}}
    for values, want in [({}, ["512Mi", "1024Mi"]), (twelve, ["1536Mi", "6144Mi"]), (twelve | {"resources": {"limits": {"memory": "1Gi"}}}, ["512Mi", "1Gi"]),
                         ({"resources": {"limits": None}}, ["512Mi", None])]:
        assert memory(values) == want, (values, memory(values))


def check_reused_values():
    """--reuse-values puts the installed chart's values in the place of values.yaml."""
    print("the values of 0.3.0")
    old, new = yaml.safe_load((CHART.parent / "test/values-0.3.0.yaml").read_text()), yaml.safe_load((CHART / "values.yaml").read_text())
    chart = shutil.copytree(CHART, scratch / "chart")
    (chart / "values.yaml").write_text(json.dumps(old))
    fixed = {"existingSecret": "own", "resources": old["resources"]}
    for values in {}, {"website": {"enabled": True}}, {"website": {"enabled": True, "domains": ["example.com"], "ingress": {"enabled": True}}}:
        reused, plain = helm(fixed | values, "template", "weed", chart=chart), helm(fixed | values, "template", "weed")
        assert reused.returncode == 0 and reused.stdout == plain.stdout, (values, reused.stderr)

    (chart / "templates/values.yaml").write_text('{{ include "weed.laterValues" . }}{{ toYaml (dict "values" .Values) }}')
    completed = yaml.safe_load(helm({}, "template", "weed", "--show-only=templates/values.yaml", chart=chart).stdout)["values"]
    assert completed == new | {"resources": old["resources"]}, "weed.laterValues in _helpers.tpl must have each value that 0.3.0 lacks"


def check_one_pod_and_upgrade():
    print("one pod")
    one = render(VALUES)
    pod = Pod(one, 0, "first")
    all_ready([pod])
    check_access(one, [pod])
    assert b"No website" in curl("-H", "Host: photos.sites.example.com", pod.url("website", "/"))[1]
    assert [rule["host"] for rule in one["Ingress", "weed-website"]["spec"]["rules"]] == ["www.example.org", "*.sites.example.com"]
    pod.stop()

    print("an upgrade to three pods keeps the secrets and the data")
    installed.update({name: o for (kind, name), o in one.items() if kind == "Secret"})
    three = render(VALUES | {"replicas": 3})
    assert all(three["Secret", name]["data"] == o["data"] for name, o in installed.items())
    installed.clear()
    running = [Pod(three, number, "first") for number in range(3)]
    all_ready(running)
    get(one, running[2], "/photos/public")
    for pod in running:
        pod.end(signal.SIGKILL)


def check_three_pods():
    print("three new pods")
    three = render(VALUES | {"replicas": 3})
    running = [Pod(three, 0, "second")]
    assert running[0].probe("livenessProbe") and not running[0].probe("readinessProbe"), "a pod alone is alive, and not ready"
    running += [Pod(three, number, "second") for number in (1, 2)]
    all_ready(running)
    check_access(three, running)

    print("a fourth pod joins, and the first is replaced")
    installed.update({name: o for (kind, name), o in three.items() if kind == "Secret"})
    running.append(Pod(render(VALUES | {"replicas": 4}), 3, "second"))
    all_ready(running)
    running[0].stop()
    all_ready(running[1:])
    get(three, running[3], "/photos/public")
    put(three, running[2], "/photos/later")
    running[0] = Pod(three, 0, "second")
    all_ready(running)
    get(three, running[0], "/photos/later")


def check_disks():
    print("one pod with four disks")
    installed.clear()
    four = render(VALUES | {"survive": 1, "persistence": {"disks": 4}, "extraArgs": ["-disks.sameDevice"]})
    pod = Pod(four, 0, "third")
    wait_for("all ports are ready", lambda: all(curl(pod.url(port, "/readyz"))[0] == 200 for port in ("master", "filer", "s3", "volume")))
    children = [int(pid) for task in pathlib.Path(f"/proc/{pod.pid()}/task").iterdir() for pid in (task / "children").read_text().split()]
    volume_servers = [pid for pid in children if b'"Seat":null' in pathlib.Path(f"/proc/{pid}/environ").read_bytes()]
    assert len(volume_servers) == 4
    os.kill(volume_servers[-1], signal.SIGSTOP)
    assert not pod.probe("readinessProbe"), "the pod is ready before the volume server of a good disk"
    os.kill(volume_servers[-1], signal.SIGCONT)
    all_ready([pod])
    put(four, pod, "/photos/kept")
    [endpoint] = four["ServiceMonitor", "weed"]["spec"]["endpoints"]
    url = pod.url(endpoint["port"], endpoint["path"])
    up = re.compile(rb"^weed_process_up.* 1$", re.MULTILINE)
    wait_for("the metrics of three masters, four volume servers and the filer", lambda: len(up.findall(curl("-u", key_of(four, "weed-user-metrics"), url)[1])) == 8)
    assert curl(url)[0] == 401
    pod.stop()
    shutil.rmtree(scratch / "third" / pod.name / "disk1")
    pod = Pod(four, 0, "third")
    all_ready([pod])
    get(four, pod, "/photos/kept")
    pod.stop()


def main():
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    (scratch / "hosts").write_text("127.0.0.1 localhost\n")
    subprocess.run(["mount", "--bind", scratch / "hosts", "/etc/hosts"], check=True)
    (scratch / "object").write_bytes(os.urandom(300_000))  # too large to be stored with its name

    api = http.server.ThreadingHTTPServer(("127.0.0.1", 0), APIServer)
    threading.Thread(target=api.serve_forever, daemon=True).start()
    (scratch / "kubeconfig").write_text(json.dumps({
        "apiVersion": "v1", "kind": "Config", "current-context": "mock", "contexts": [{"name": "mock", "context": {"cluster": "mock"}}],
        "clusters": [{"name": "mock", "cluster": {"server": f"http://127.0.0.1:{api.server_port}"}}]}))
    try:
        check_values()
        check_memory()
        check_reused_values()
        check_disks()
        check_one_pod_and_upgrade()
        check_three_pods()
    except AssertionError:
        for log in sorted(scratch.glob("*.log")):
            print(f"== {log.name}", *log.read_text().splitlines()[-20:], sep="\n")
        raise
    finally:
        for pod in pods:
            pod.end(signal.SIGKILL)
    print("the chart's commands and probes work")


with temporary:
    main()
