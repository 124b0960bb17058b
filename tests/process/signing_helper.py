"""Builds AWS's aws_signing_helper from its Go module, once for each machine."""
import programs

MODULE = "github.com/aws/rolesanywhere-credential-helper"
VERSION = "v1.4.0"


def find_signing_helper():
    """Returns the program's path, or raises LookupError. Its PKCS #11 support needs a C compiler."""
    def build(folder):
        folder.mkdir()
        programs.run("env", f"GOBIN={folder}", "CGO_ENABLED=1", "GOTOOLCHAIN=local", "GOTELEMETRY=off", "nice", programs.find_program("go", "go"),
                     "install", f"{MODULE}@{VERSION}", cwd=folder)
        (folder / MODULE.rpartition("/")[2]).rename(folder / "aws_signing_helper")
    return programs.cached(f"aws_signing_helper-{VERSION}", "aws_signing_helper", build)
