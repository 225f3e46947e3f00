"""Lints and renders the chart. kubernetes.sh and engine/chart-*.sh install it.

Usage: helm.py HELM WEED
"""
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

import yaml

HELM, WEED = shutil.which(sys.argv[1]), os.path.abspath(sys.argv[2])
CHART = pathlib.Path(__file__).resolve().parent.parent / "helm"
NAMESPACE = "store"
temporary = tempfile.TemporaryDirectory(prefix="weed-helm-")
scratch = pathlib.Path(temporary.name)


def helm(values, *args, chart=CHART):
    (scratch / "values.json").write_text(json.dumps(values))
    return subprocess.run([HELM, *args, chart, "-n", NAMESPACE, "-f", scratch / "values.json"], capture_output=True, text=True,
                          env={"HOME": str(scratch)})


def render(values):
    """Returns the objects of the release "weed" by kind and name."""
    lint = helm(values, "lint", "--strict")
    assert lint.returncode == 0, lint.stdout + lint.stderr
    done = helm(values, "template", "weed")
    assert done.returncode == 0, done.stderr
    return {(o["kind"], o["metadata"]["name"]): o for o in yaml.safe_load_all(done.stdout) if o}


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


def check_ingresses():
    objects = render(yaml.safe_load((CHART.parent / "test/engine/values.yaml").read_text()) | {
        "ingress": {"enabled": True, "host": "s3.example.com", "tlsSecret": "tls"},
        "website": {"enabled": True, "domains": ["sites.example.com"], "ingress": {"enabled": True, "hosts": ["www.example.org"], "tlsSecret": "sites"}}})
    assert [rule["host"] for rule in objects["Ingress", "weed-website"]["spec"]["rules"]] == ["www.example.org", "*.sites.example.com"]


with temporary:
    check_values()
    check_memory()
    check_reused_values()
    check_ingresses()
print("the chart renders")
