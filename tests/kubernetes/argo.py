"""Applies the chart in the way that Argo CD does: the output of `helm template`, with Helm's hooks mapped to the phases of a sync.

Argo CD cannot tell an installation from an upgrade, so it runs the hooks of both in every sync. It ignores rollback hooks.
"""
import json
from typing import Any

import yaml

from programs import CHART
from release import Release

PHASES = {"pre-install": "PreSync", "pre-upgrade": "PreSync", "post-install": "PostSync", "post-upgrade": "PostSync"}

Manifest = dict[str, Any]


def annotation(manifest: Manifest, name: str, default: str = "") -> str:
    return manifest["metadata"].get("annotations", {}).get(name, default)


def phases(manifest: Manifest) -> set[str]:
    if hooks := annotation(manifest, "argocd.argoproj.io/hook"):
        return set(hooks.split(","))
    if hooks := annotation(manifest, "helm.sh/hook"):
        return {PHASES[hook] for hook in hooks.split(",") if hook in PHASES}
    return {"Sync"}


def apply(release: Release, manifests: list[Manifest]) -> None:
    file = release.dir / "applied.json"
    file.write_text(json.dumps({"apiVersion": "v1", "kind": "List", "items": manifests}))
    release.kubectl("apply", f"--filename={file}")


def run_hook(release: Release, hook: Manifest) -> None:
    name = hook["metadata"]["name"]
    if "before-hook-creation" in annotation(hook, "helm.sh/hook-delete-policy", "before-hook-creation"):
        release.kubectl("delete", "--ignore-not-found", hook["kind"], name)
    apply(release, [hook])
    if hook["kind"] == "Job":
        def outcome() -> set[str]:
            return {"succeeded", "failed"} & release.api.get(f"/apis/batch/v1/namespaces/{release.namespace}/jobs/{name}")["status"].keys()
        assert release.eventually(outcome, f"the Job {name} finishes") == {"succeeded"}, f"the Job {name} failed"


def sync(release: Release, *values: str, others: tuple[Manifest, ...] = ()) -> None:
    """`others` are further objects of the same application."""
    rendered = release.helm("template", "holdfast", CHART, *(f"--set={value}" for value in values)).stdout
    manifests = sorted([*others, *filter(None, yaml.safe_load_all(rendered))],
                       key=lambda manifest: int(annotation(manifest, "helm.sh/hook-weight", "0")))
    for phase in ("PreSync", "Sync", "PostSync"):
        selected = [manifest for manifest in manifests if phase in phases(manifest)]
        if phase == "Sync":
            apply(release, selected)
            release.await_pods(next(one["spec"]["replicas"] for one in selected if one["kind"] == "StatefulSet"))
        else:
            for hook in selected:
                run_hook(release, hook)
