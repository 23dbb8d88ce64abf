"""Renders the Helm chart with the values of `troupe new`, as the release "demo"."""

import os
import subprocess
from pathlib import Path

import yaml

SOURCE_DIR = Path(os.environ["TROUPE_SOURCE_DIR"])
CHART = SOURCE_DIR / "tools/helm"


class Rejected(Exception):
    pass


def run_helm(command, values):
    """`values` is YAML text, which overrides the project's values."""
    process = subprocess.run([os.environ["HELM"], *command, CHART, "-f", SOURCE_DIR / "examples/starter/values.yaml",
                              "-f", "-"], input=values, capture_output=True, text=True)
    if process.returncode != 0:
        raise Rejected(process.stdout + process.stderr)
    return process.stdout


def render(values=""):
    """Returns the objects by kind and name, such as "Deployment/demo-greeter"."""
    objects = yaml.safe_load_all(run_helm(["template", "demo"], values))
    return {f"{item['kind']}/{item['metadata']['name']}": item for item in objects}
