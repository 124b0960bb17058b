"""Fills an account through the API with random identities, with awkward text and with policies that are exactly as large as their quotas."""
import json
import string
import types

from certificates import Certificate
from cluster import ACCOUNT
from test_trust_anchors import send

NAME = string.ascii_letters + string.digits + "+=,.@_-"
VISIBLE = "".join(map(chr, range(0x21, 0x7f)))
LATIN = VISIBLE + " \t\r\néßÿ¡\u00ad"
TAG = "aZ09 _.:/=+-@éŁź中\u00a0\u3000\u2028\U00020000"
ANY = LATIN.replace("$", "") + "Łódź中\x01\x7f\x85\u00a0\u200b\u202e\u2028\ufeff\uffff\U0001f511\U000e0041"
NUMBERS = ["1.1", "0.1", "1e3", "15e9", "-2.5", "1e-7", "-0.0", "1e300", "0.30000000000000004", "15.0", "9007199254740993", "-7"]
OF_AWS = "arn:aws:iam::aws:policy/SecretsManagerReadWrite"


def iam_size(text):
    return sum(byte not in b" \t\r\n" for byte in text.encode())


class Identities:
    def __init__(self, cluster, region, chance):
        self.iam, self.anywhere = (cluster.client(region, service=service, retries=3) for service in ("iam", "rolesanywhere"))
        self.server = types.SimpleNamespace(endpoint=cluster.endpoint(region), environment=cluster.environment)
        self.chance, self.serial, self.size = chance, 0, 0
        self.policies, self.groups, self.roles, self.principals = [], [], [], []

    def text(self, letters, least, most):
        length = self.chance.choice([least, most, self.chance.randint(least, min(most, least + 12))])
        return "".join(self.chance.choices(letters, k=length))

    def some(self, items, most):
        return self.chance.sample(items, self.chance.randint(0, min(most, len(items))))

    def name(self, most):
        self.serial += 1
        return f"{self.text(NAME, 0, most - 5)}{self.serial:05}"

    def path(self):
        return self.chance.choice(["/", f"/{self.text(VISIBLE, 1, 510)}/", "/:user/"])

    def tags(self, key="Key", value="Value", letters=TAG):
        return [{key: f"{self.text(letters, 0, 126)}{n:02}", value: self.text(letters, 0, 256)} for n in range(self.chance.choice([0, 1, 3, 50]))]

    def document(self, quota, *, is_latin=True, **statement):
        """Returns the shortest spelling of a policy that fills its quota. IAM takes the characters above U+00FF only as escapes."""
        statement = {"Effect": "Allow", **(statement or {"Action": "secretsmanager:GetSecretValue", "Resource": "*"}), "Condition": {
            "StringEquals": {"aws:PrincipalTag/city": ["Łódź é" + self.text(ANY, 0, 20), "PADDING"]},
            "NumericEquals": {"aws:MultiFactorAuthAge": "NUMBERS"}}}
        text = json.dumps({"Version": "2012-10-17", "Statement": statement}, ensure_ascii=False, separators=(",", ":"))
        text = text.replace('"NUMBERS"', f"[{','.join(self.chance.sample(NUMBERS, 4))}]")
        if is_latin:
            text = "".join(letter if letter <= "ÿ" else json.dumps(letter)[1:-1] for letter in text)
        self.size += quota
        return text.replace("PADDING", "x" * (quota - (iam_size if is_latin else len)(text.replace("PADDING", ""))))

    def permit(self, kind, name, quota):
        who, count = {f"{kind.title()}Name": name}, self.chance.randint(0, 2)
        for _ in range(count):
            getattr(self.iam, f"put_{kind}_policy")(PolicyName=self.name(128), PolicyDocument=self.document(quota // count), **who)
        for arn in self.some([*self.policies, OF_AWS], 10):
            getattr(self.iam, f"attach_{kind}_policy")(PolicyArn=arn, **who)
        if kind != "group" and self.chance.random() < 0.5:
            getattr(self.iam, f"put_{kind}_permissions_boundary")(PermissionsBoundary=self.chance.choice([*self.policies, OF_AWS]), **who)

    def add_policy(self):
        arn = self.iam.create_policy(PolicyName=self.name(128), Path=self.chance.choice(["/", "/a/b.c/"]), PolicyDocument=self.document(6144),
                                     Description=self.text(ANY, 0, 1000), Tags=self.tags())["Policy"]["Arn"]
        if self.chance.random() < 0.3:
            self.iam.create_policy_version(PolicyArn=arn, PolicyDocument=self.document(6144), SetAsDefault=self.chance.random() < 0.5)
        self.policies.append(arn)

    def add_group(self):
        self.groups.append(self.iam.create_group(GroupName=self.name(128), Path=self.path())["Group"]["GroupName"])
        self.permit("group", self.groups[-1], 5120)

    def add_user(self):
        user = self.iam.create_user(UserName=self.name(64), Path=self.path(), Tags=self.tags())["User"]
        self.permit("user", user["UserName"], 2048)
        for group in self.some(self.groups, 10):
            self.iam.add_user_to_group(UserName=user["UserName"], GroupName=group)
        self.principals.append(user["Arn"])

    def add_role(self, *trusted):
        without_wildcards = [arn for arn in self.principals if not {"*", "?"} & set(arn)]
        trusted = [ACCOUNT, "arn:aws:iam::111122223333:user/other", *trusted, *self.some(without_wildcards, 1)]
        trust = self.document(2048, Action="sts:AssumeRole", Principal={"AWS": trusted})
        role = self.iam.create_role(RoleName=self.name(64), Path=self.path(), AssumeRolePolicyDocument=trust, Tags=self.tags(),
                                    Description=self.text(LATIN, 0, 1000), MaxSessionDuration=self.chance.choice([3600, 3601, 43200]))["Role"]
        self.permit("role", role["RoleName"], 10240)
        self.roles.append(role)
        self.principals += [role["Arn"], f"arn:aws:sts::{ACCOUNT}:assumed-role/{role['RoleName']}/session"]

    def add_instance_profile(self):
        name = self.name(128)
        self.iam.create_instance_profile(InstanceProfileName=name, Path=self.path(), Tags=self.tags())
        for role in self.some(self.roles, 1):
            self.iam.add_role_to_instance_profile(InstanceProfileName=name, RoleName=role["RoleName"])

    def add_provider(self):
        self.serial += 1
        url = f"https://id{self.serial}.invalid:8443/{self.text(NAME + '~:/%!$&()*;', 0, 200)}"
        clients = [self.text(ANY, 1, 255) for _ in range(self.chance.randint(0, 3))]
        self.iam.create_open_id_connect_provider(Url=url, Tags=self.tags(), ClientIDList=clients,
                                                 ThumbprintList=[self.text(string.hexdigits, 40, 40) for _ in range(self.chance.randint(0, 5))])

    def add_trust_anchor(self):
        source = {"sourceType": "CERTIFICATE_BUNDLE", "sourceData": {"x509CertificateData": Certificate("CN=Łódź", is_ca=True).pem}}
        self.anywhere.create_trust_anchor(name=self.text("aZ09 _-", 1, 255), source=source, enabled=self.chance.random() < 0.5,
                                          tags=self.tags("key", "value", "aZ09 _.:/=+-@"))

    def add_profile(self, *policies):
        profile = self.anywhere.create_profile(
            name=self.text("aZ09 _-", 1, 255), roleArns=[role["Arn"] for role in self.some(self.roles, 3)], enabled=self.chance.random() < 0.5,
            managedPolicyArns=[*policies, self.chance.choice(self.policies)], sessionPolicy=self.document(2048, is_latin=False),
            durationSeconds=self.chance.choice([900, 43200]), requireInstanceProperties=self.chance.random() < 0.5,
            tags=self.tags("key", "value", "aZ09 _.:/=+-@"))["profile"]["profileId"]
        mappings, rules = f"/profiles/{profile}/mappings", [{"specifier": "OU"}, {"specifier": "CN"}]
        assert send(self.server, "PATCH", f"/profile/{profile}", {"acceptRoleSessionName": self.chance.random() < 0.5})[0] == 200
        for field in self.some(["x509Subject", "x509Issuer", "x509SAN"], 3):
            assert send(self.server, "DELETE", f"{mappings}?certificateField={field}")[0] == 200
        for field in self.some(["x509Subject", "x509Issuer"], 1):
            assert send(self.server, "PUT", mappings, {"certificateField": field, "mappingRules": rules})[0] == 200

    def add_orphans(self):
        """Adds a role and a profile that name a user and a policy which are then deleted."""
        user = self.iam.create_user(UserName=self.name(64))["User"]
        policy = self.iam.create_policy(PolicyName=self.name(128), PolicyDocument=self.document(1000))["Policy"]["Arn"]
        self.add_role(user["Arn"])
        self.add_profile(policy)
        self.iam.delete_user(UserName=user["UserName"])
        self.iam.delete_policy(PolicyArn=policy)

    def add(self, count, size):
        """Adds `count` of each kind, and more roles until the policies have `size` bytes."""
        for add in (self.add_policy, self.add_group, self.add_user, self.add_role):
            for _ in range(count):
                add()
        while self.size < size:
            self.add_role()
        for add in (self.add_instance_profile, self.add_provider, self.add_trust_anchor, self.add_profile):
            for _ in range(count):
                add()
        self.add_orphans()
