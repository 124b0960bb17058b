"""A current boto3, which makes three attempts within 0.15 seconds unless the server asks for a delay. Debian's boto3 retries for seconds, and so
hides short refusals. As a program, this file writes through an endpoint on new connections until its input ends, and prints each call's outcome."""
import os
import pathlib
import sys
import threading

import programs

VERSION = "1.45.15"
PINNED = (f"boto3=={VERSION}", f"botocore=={VERSION}", "jmespath==1.0.1", "python-dateutil==2.9.0.post0", "six==1.17.0", "urllib3==2.5.0")


def install() -> pathlib.Path:
    """Returns the folder with the packages. Raises LookupError if they cannot be fetched."""
    def fill(folder: pathlib.Path) -> None:
        programs.run(sys.executable, "-m", "venv", folder)
        programs.run(folder / "bin" / "pip", "install", "--quiet", "--disable-pip-version-check", "--no-deps", "--target", folder / "sdk", *PINNED)
    return programs.cached(f"boto3-{VERSION}", "sdk", fill)


def use() -> None:
    """Makes this process import the current SDK."""
    assert "botocore" not in sys.modules
    os.environ["AWS_NEW_RETRIES_2026"] = "true"
    sys.path.insert(0, str(install()))


def main(endpoint: str, secret: str) -> None:
    use()
    import boto3
    is_over = threading.Event()
    clients = [boto3.client("secretsmanager", endpoint_url=endpoint) for _ in range(12)]

    def write(number: int) -> None:
        while not is_over.wait(0.05 + number / 100):
            try:
                answer = clients[number].tag_resource(SecretId=secret, Tags=[{"Key": "writer", "Value": str(number)}])
                outcome = f"retries {answer['ResponseMetadata']['RetryAttempts']}"
            except Exception as error:
                outcome = f"failed {error}"
            os.write(1, f"{outcome}\n".encode())
            clients[number].close()
    for number in range(len(clients)):
        threading.Thread(target=write, args=(number,)).start()
    sys.stdin.read()
    is_over.set()


if __name__ == "__main__":
    main(*sys.argv[1:])
