"""Builds the real controller of External Secrets from its Go module. Only the provider for AWS is compiled in, which saves most of the time."""
import json
import re
import shutil
import subprocess

from programs import cached
from test_tools_go import run_go

MODULE, VERSION = "github.com/external-secrets/external-secrets", "v0.16.2"


def install(folder):
    source = folder / "source"
    shutil.copytree(json.loads(run_go("mod", "download", "-json", f"{MODULE}@{VERSION}", cwd="/", error=LookupError))["Dir"], source)
    subprocess.run(["chmod", "-R", "u+w", source], check=True)
    for kind, kept in (("provider", "aws"), ("generator", "uuid")):
        path = source / f"pkg/{kind}/register/register.go"
        path.write_text(re.sub(rf'(?m)^\t_ "(?!.*/{kept}").*\n', "", path.read_text()))
    run_go("build", "-o", folder / "controller", cwd=source, error=LookupError)
    shutil.copy(source / "deploy/crds/bundle.yaml", folder)
    shutil.rmtree(source)


def find_controller():
    """Returns the program's path. Its definitions of resources are beside it, in bundle.yaml."""
    return cached(f"external-secrets-{VERSION}", "controller", install)
