"""AWS's CLI and its SDKs for several languages against regions that answer 4 percent of the service's rates: typed errors, paginators, waiters,
and retries that get through. Each program is in tools/sdks or tools/go, and ends with "ok" and the SDK's version."""
import os
import shutil

import pytest

from machine import lacks
from npm import installed_client
from programs import cache_folder, find_installed, find_program, find_sources
from test_tools_go import build_module
from tools import HERE, Place

SOURCES = HERE / "sdks"
GEMS = "usr/share/rubygems-integration/all/gems"


def javascript():
    """Beside the packages that it imports."""
    folder, node = installed_client(is_newest=True)
    shutil.copy(SOURCES / "main.mjs", folder)
    return lambda place: place.run(node, folder / "main.mjs")


def python():
    program = find_program("python", "boto3", "python")
    return lambda place: place.run(program, SOURCES / "main.py")


def go():
    program = build_module("all_services", cache_folder())
    return lambda place: place.run(program)


def cpp():
    core = find_installed("lib/libaws-cpp-sdk-core.so", "aws-sdk-cpp")

    def build_and_run(place):
        folder = core.parent
        place.run("g++", "-std=c++17", SOURCES / "main.cc", f"-I{folder.parent / 'include'}", f"-L{folder}", f"-Wl,-rpath,{folder}", "-o", "main",
                  "-laws-cpp-sdk-secretsmanager", "-laws-cpp-sdk-sts", "-laws-cpp-sdk-core", "-laws-crt-cpp")
        return place.run("./main")
    return build_and_run


def ruby():
    program = find_program("ruby", "ruby")
    gems = find_sources(GEMS, "ruby-aws-sdk-kms", "ruby-aws-sdk-core", "ruby-aws-sigv4", "ruby-aws-eventstream", "ruby-aws-partitions",
                        "ruby-jmespath")
    folders = [gems.parents[3] / "lib" / "ruby" / "vendor_ruby", *gems.glob("*/lib")]
    return lambda place: place.run(program, *(f"-I{folder}" for folder in folders), SOURCES / "main.rb")


def cli():
    program = find_program("aws", "awscli", "python")
    return lambda place: place.run("bash", SOURCES / "main.sh", PATH=f"{program.parent}:{os.environ['PATH']}")


@pytest.fixture(scope="module")
def ready():
    """What runs each, or why it cannot: all are fetched before the first one leaves the network."""
    def prepare(make):
        try:
            return make()
        except LookupError as error:
            return error
    return {make.__name__: prepare(make) for make in (javascript, python, go, cpp, ruby, cli)}


@pytest.fixture(scope="module")
def place(ready):
    with Place("--throttle", "4") as running:
        yield running


@pytest.mark.parametrize("language", ["javascript", "python", "go", "cpp", "ruby", "cli"])
def test_sdk(ready, place, language):
    if isinstance(ready[language], LookupError):
        lacks(f"the SDK for {language}: {ready[language]}")
    assert ready[language](place).splitlines()[-1].startswith("ok ")
