"""Types "Secrets that expire" of docs/monitoring.md on the deployment of docs/production.md. The job runs on the enrolled machine web1."""
import pathlib
import shlex
import shutil

import page
from debian import USER
from manual import sections

COMMANDS, (CRON_LINE,) = page.blocks(sections("monitoring.md")["Secrets that expire"])
EXAMPLE = pathlib.Path(__file__).resolve().parents[2] / "examples/expiry"
METRICS = "var/lib/prometheus/node-exporter/secrets.prom"


class ExpiryJob:
    def __init__(self, site):
        east, self.web = site.machines["east1"], site.machines["web1"]
        for command in COMMANDS:
            site.reader.enter(command, "east1")
        self.web.run("sudo apt-get install --no-install-recommends python3")
        shutil.copytree(EXAMPLE, self.web.path("usr/share/doc/redoubt/examples/expiry"))
        self.web.path(METRICS).parent.mkdir(parents=True)
        shutil.copy(east.path("etc/redoubt/ca.crt"), self.web.path("etc/expiry-ca.crt"))
        shutil.copy(east.path(f"home/{USER}/expiry.env"), self.web.path("etc/expiry.env"))
        self.web.run("sudo chmod 600 /etc/expiry.env; sudo sed -i 's|AWS_CA_BUNDLE=.*|AWS_CA_BUNDLE=/etc/expiry-ca.crt|' /etc/expiry.env")

    def check(self):
        """cron gives its command a shell, and hardly any variables."""
        self.web.path(METRICS).unlink(missing_ok=True)
        self.web.run(f"sudo env -i HOME=/root PATH=/usr/bin:/bin sh -c {shlex.quote(CRON_LINE.removeprefix('0 * * * * root '))}")
        assert 'secret_expiry_timestamp_seconds{file="secrets.prom",secret="app/db"} 2211580800\n' in self.web.path(METRICS).read_text()
