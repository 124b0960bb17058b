#!/usr/bin/python3
"""Compare the table of operations with the service's published model, as botocore carries it.

usage: operations_vs_botocore.py REDOUBT

Runs `REDOUBT operations --json` and holds every operation in it against the model of its service: the members of requests
and replies, what is required, bounds, patterns, enumerations, which members are sensitive, and the errors; and every
operation of secretsmanager must be in the table. A member of a request is served, or its operation refuses it (SHAPE_REFUSED):
none is dropped unseen.

The model is that of the Python which runs this script: Debian 12's, or the newest in test_tools_models.py. What we know
better, or do not do yet, stands below, one line each with its reason. A line there that speaks of something our table does not
have is an error too, so that the list cannot rot. tests/process/test_model.py holds the table, and these lists, against the
SDK for JavaScript.
"""
import gzip
import json
import os
import subprocess
import sys

import botocore

# Operations that newer models have and the installed one may not.
NEWER_OPERATIONS = {
    "BatchGetSecretValue",  # November 2023
    "AssociateCrossAccountReplica",  # November 2026, as the next two
    "DisassociateCrossAccountReplica",
    "ListResourcePolicies",
}

# AWS does not have these operations of the service secretsmanager.
OWN_OPERATIONS = {"BrowseSecrets", "CheckAccess", "WatchSecrets"}

# Members that newer models have and the installed one may not. (operation, side, member)
NEWER_MEMBERS = {
    ("DescribeSecret", "output", "CrossAccountPrimary"),  # November 2026
    ("DescribeSecret", "output", "CrossAccountReplicas"),
    ("ListSecrets", "input", "IncludePlannedDeletion"),  # 2023
    ("ListSecrets", "input", "SortBy"),  # 2026
    ("PutSecretValue", "input", "RotationToken"),  # 2024
    ("CreateSecret", "input", "Type"),  # 2025
    ("UpdateSecret", "input", "Type"),  # 2025
    ("RotateSecret", "input", "ExternalSecretRotationMetadata"),  # 2025
    ("RotateSecret", "input", "ExternalSecretRotationRoleArn"),  # 2025
    ("CreateSecret", "input", "CrossAccountPrimaryARN"),  # November 2026, as the names of policies
    ("AssumeRole", "input", "ProvidedContexts"),  # of services of AWS; 2023
    ("CreateOpenIDConnectProvider", "input", "ContextProvider"),  # of Identity Center; 2026
    ("CreateOpenIDConnectProvider", "input", "IdentityCenterInstanceArn"),
    ("SimulateCustomPolicy", "input", "OrderedOrganizationPolicyInputList"),  # of organizations; 2026
    ("SimulatePrincipalPolicy", "input", "PolicyExclusionList"),
    ("CreateRole", "input", "MaxSigninSessionDuration"),  # of IAM, which has no sign-in here; 2026
    ("UpdateRole", "input", "MaxSigninSessionDuration"),
    ("UpdateRole", "input", "ResetMaxSigninSessionDuration"),
    ("ListServiceSpecificCredentials", "input", "AllUsers"),  # of IAM; 2025
    ("ListServiceSpecificCredentials", "input", "Marker"),
    ("ListServiceSpecificCredentials", "input", "MaxItems"),
    ("ListServiceSpecificCredentials", "output", "Marker"),
    ("ListServiceSpecificCredentials", "output", "IsTruncated"),
} | {
    (operation, "input", "MinimumSessionTokenSize") for operation in
    ("AssumeRole", "AssumeRoleWithWebIdentity", "GetFederationToken", "GetSessionToken")  # 2026
} | {
    (operation, side, "PolicyName") for operation in ("DeleteResourcePolicy", "GetResourcePolicy", "PutResourcePolicy")
    for side in ("input", "output")
} | {
    (operation, "output", prefix + member)  # 2023; 2025
    for operation, prefix in (("DescribeSecret", ""), ("ListSecrets", "SecretList."))
    for member in ("NextRotationDate", "Type", "ExternalSecretRotationMetadata", "ExternalSecretRotationRoleArn")
}

# Members of a model, this one or a newer one, that this release does not have. (operation, side, member)
NOT_YET = {  # how full a session's token is; 2026
    (operation, "output", member) for operation in ("AssumeRole", "AssumeRoleWithWebIdentity", "GetFederationToken", "GetSessionToken")
    for member in ("SessionTokenSize", "SessionTokenUtilization")
}

# Members that IAM shows wherever it shows a user or a role, and that nothing here knows: nobody has a password.
# There are no organizations either, and roles are made without templates.
UNKNOWN_HERE = {"PasswordLastUsed", "OrganizationsDecisionDetail", "SourceRoleTemplate"}

# Errors that IAM gives and its model forgets. (operation, error)
UNLISTED_ERRORS = {
    ("CreateRole", "NoSuchEntity"),  # the boundary is no policy
    ("GetAccessKeyLastUsed", "NoSuchEntity"),  # older models had it
}

# Errors that newer models list. (operation, error)
NEWER_ERRORS = {
    ("ListSecrets", "InvalidRequestException"),
}

# What a newer model, or this server, says about a member that the installed one has. (member, property): (installed, ours); the
# operation may stand before the member.
NEWER_RULES = {
    ("SecretString", "min"): (None, 1),  # an empty value is refused today
    ("SecretBinary", "min"): (None, 1),
    ("RotationRules.Duration", "pattern"): ("[0-9h]+", "[0-9]+h"),
    ("Filters.Values[]", "pattern"): (
        r"^\!?[a-zA-Z0-9 :_@\/\+\=\.\-]*$",
        r"^\!?[a-zA-Z0-9 :_@\/\+\=\.\-\!]*$",  # '!' inside, too
    ),
    ("Path", "pattern"): (r"(\u002F)|(\u002F[\u0021-\u007F]+\u002F)", r"(\u002F)|(\u002F[\u0021-\u007E]+\u002F)"),  # of IAM
    ("NewPath", "pattern"): (r"(\u002F)|(\u002F[\u0021-\u007F]+\u002F)", r"(\u002F)|(\u002F[\u0021-\u007E]+\u002F)"),
    ("PathPrefix", "pattern"): (r"(\u002F)|(\u002F[\u0021-\u007F]+\u002F)", r"(\u002F)|(\u002F[\u0021-\u007E]+\u002F)"),
    ("Description", "pattern"): (r"[\p{L}\p{M}\p{Z}\p{S}\p{N}\p{P}]*", r"[\u0009\u000A\u000D\u0020-\u007E\u00A1-\u00FF]*"),
    ("Policy", "max"): (2048, None),  # of AssumeRole; the room in the token decides
    ("GetLoginProfile UserName", "required"): (True, False),  # of IAM; 2025
    ("DeleteLoginProfile UserName", "required"): (True, False),
    ("CreateOpenIDConnectProvider ThumbprintList", "required"): (True, False),
    ("UpdateAccessKey Status", "enum"): (("Active", "Expired", "Inactive"), ("Active", "Inactive")),  # of IAM; nobody sets the third
    ("Credentials.SecretAccessKey", "sensitive"): (False, True),
    ("WebIdentityToken", "sensitive"): (False, True),
    ("Filters.Key", "enum"): (  # the service prints its own order; sets are compared
        ("all", "description", "name", "primary-region", "tag-key", "tag-value"),
        ("all", "description", "name", "owning-service", "primary-region", "tag-key", "tag-value"),
    ),
}

KINDS = {
    "string": "string",
    "blob": "blob",
    "boolean": "boolean",
    "integer": ("integer", "long"),
    "timestamp": "timestamp",
    "strings": "list",
    "structure": "structure",
    "structures": "list",
    "stages": "map",
    "texts": "map",
}

# The same lists for KMS.
KMS_NEWER_OPERATIONS = {"RotateKeyOnDemand", "ListKeyRotations"}  # April 2024
KMS_NEWER_MEMBERS = {
    ("EnableKeyRotation", "input", "RotationPeriodInDays"),  # 2024, as all dates of rotation
    ("GetKeyRotationStatus", "output", "KeyId"),
    ("GetKeyRotationStatus", "output", "RotationPeriodInDays"),
    ("GetKeyRotationStatus", "output", "NextRotationDate"),
    ("GetKeyRotationStatus", "output", "OnDemandRotationStartDate"),
    ("GetKeyPolicy", "output", "PolicyName"),
    ("ListKeyRotations", "input", "IncludeKeyMaterial"),  # 2025
    ("ListKeyRotations", "output", "Rotations.KeyMaterialId"),
    ("Decrypt", "output", "KeyMaterialId"),
    ("GenerateDataKey", "output", "KeyMaterialId"),
    ("GenerateDataKeyWithoutPlaintext", "output", "KeyMaterialId"),
    ("ReEncrypt", "output", "SourceKeyMaterialId"),
    ("ReEncrypt", "output", "DestinationKeyMaterialId"),
    ("CreateKey", "output", "KeyMetadata.CurrentKeyMaterialId"),
    ("DescribeKey", "output", "KeyMetadata.CurrentKeyMaterialId"),
    ("ReplicateKey", "output", "ReplicaKeyMetadata.CurrentKeyMaterialId"),
    ("Decrypt", "input", "DryRunModifiers"),  # 2026
    ("ReEncrypt", "input", "DryRunModifiers"),
    ("ListKeys", "input", "ResourceOwners"),
    ("CreateGrant", "input", "GranteeServicePrincipal"),  # 2026, as all grants to services
    ("CreateGrant", "input", "RetiringServicePrincipal"),
    ("CreateGrant", "input", "Constraints.SourceArn"),
    ("ListGrants", "input", "GranteeServicePrincipal"),
    ("ListRetirableGrants", "input", "RetiringServicePrincipal"),
} | {(operation, "input", "Recipient") for operation in ("Decrypt", "GenerateDataKey", "GenerateRandom")} | {  # 2023
    (operation, "input", "DryRun") for operation in
    ("Encrypt", "Decrypt", "ReEncrypt", "GenerateDataKey", "GenerateDataKeyWithoutPlaintext", "CreateGrant", "RetireGrant", "RevokeGrant")  # 2023
}
KMS_NEWER_ERRORS = {(operation, "DryRunOperationException") for operation, _, member in KMS_NEWER_MEMBERS if member == "DryRun"}
KMS_SPECS = ("ECC_NIST_P256", "ECC_NIST_P384", "ECC_NIST_P521", "ECC_SECG_P256K1", "HMAC_224", "HMAC_256", "HMAC_384", "HMAC_512",
             "RSA_2048", "RSA_3072", "RSA_4096", "SM2", "SYMMETRIC_DEFAULT")
KMS_GRANTED = ("CreateGrant", "Decrypt", "DescribeKey", "Encrypt", "GenerateDataKey", "GenerateDataKeyPair",
               "GenerateDataKeyPairWithoutPlaintext", "GenerateDataKeyWithoutPlaintext", "GenerateMac", "GetPublicKey", "ReEncryptFrom",
               "ReEncryptTo", "RetireGrant", "Sign", "Verify", "VerifyMac")
KMS_USAGES = ("ENCRYPT_DECRYPT", "GENERATE_VERIFY_MAC", "SIGN_VERIFY")
KMS_NEWER_RULES = {
    ("CiphertextBlob", "required"): (False, True),  # a dry run may do without it, by a member that is refused
    ("PolicyName", "required"): (True, False),  # there is but one
    ("GranteePrincipal", "required"): (False, True),  # in CreateGrant; a service may stand in its place, by a member that is refused
    ("RetiringPrincipal", "required"): (False, True),  # in ListRetirableGrants, likewise
    ("Operations[]", "enum"): (KMS_GRANTED, tuple(sorted(KMS_GRANTED + ("DeriveSharedSecret",)))),  # 2024
    ("KeySpec", "enum"): (KMS_SPECS, tuple(sorted(KMS_SPECS + ("ECC_NIST_EDWARDS25519", "ML_DSA_44", "ML_DSA_65", "ML_DSA_87")))),
    ("KeyUsage", "enum"): (KMS_USAGES, tuple(sorted(KMS_USAGES + ("KEY_AGREEMENT",)))),
}
KMS_NOT_HERE = {  # Replies lack these members, because asymmetric and external keys are refused.
    structure + member for structure in ("KeyMetadata.", "ReplicaKeyMetadata.") for member in
    ("ValidTo", "CustomKeyStoreId", "CloudHsmClusterId", "ExpirationModel", "SigningAlgorithms",
     "MacAlgorithms", "XksKeyConfiguration", "KeyAgreementAlgorithms")
} | {  # material has no date but that of its rotation
    "Rotations." + member for member in
    ("ValidTo", "KeyMaterialState", "KeyMaterialDescription", "ExpirationModel", "ImportState")
} | {"CiphertextForRecipient",  # requests for it are refused
     "Grants.GranteeServicePrincipal", "Grants.RetiringServicePrincipal", "Grants.Constraints.SourceArn"}  # grants to services are refused

# Operations whose permission has another name; kms:ReEncryptTo is the other one that it needs.
OTHER_ACTIONS = {"ReEncrypt": "ReEncryptFrom"}

# As botocore's folders name them. Of services other than the first there is only a part.
VERSIONS = {"secretsmanager": "2017-10-17", "sts": "2011-06-15", "iam": "2010-05-08", "kms": "2014-11-01",
            "ssm": "2014-11-06"}
# Services of the REST-JSON protocol. Their models grow quickly, and an installed botocore may lack one, so less is compared.
REST_VERSIONS = {"rolesanywhere": "2018-05-10", "signin": "2023-01-01"}


class Comparison:
    def __init__(self, service):
        model = model_load(service)
        of_kms = service == "kms"
        self.service = service
        self.shapes = model["shapes"]
        self.operations = model["operations"]
        self.problems = []
        self.seen = set()  # what our table has, in the words of the lists above
        self.newer_operations = KMS_NEWER_OPERATIONS if of_kms else NEWER_OPERATIONS
        self.newer_members = KMS_NEWER_MEMBERS if of_kms else NEWER_MEMBERS
        self.newer_errors = KMS_NEWER_ERRORS if of_kms else NEWER_ERRORS
        self.newer_rules = KMS_NEWER_RULES if of_kms else NEWER_RULES

    def is_not_here(self, operation, side, path):
        if side == "input" and (operation, side, path) not in NOT_YET:
            return False  # served or refused
        if self.service == "ssm":
            return path.endswith(".DataType")  # a reference to a secret has none
        if self.service == "kms":
            return path in KMS_NOT_HERE
        return (operation, side, path) in NOT_YET or (self.service == "iam" and path.split(".")[-1] in UNKNOWN_HERE)

    def problem(self, where, text):
        self.problems.append(f"{where}: {text}")

    def rule(self, where, path, name, installed, ours):
        known = [(key, self.newer_rules[key]) for key in ((path, name), (f"{where.split()[0]} {path}", name)) if key in self.newer_rules]
        self.seen |= {key for key, rule in known if rule[1] == ours}
        if installed != ours and (installed, ours) not in [rule for _, rule in known]:
            self.problem(where, f"{name} is {ours!r}, the model says {installed!r}")

    def bounds(self, where, path, installed, ours):
        # A minimum of zero says nothing; the table does not carry it.
        self.rule(where, path, "min", installed.get("min") or None, ours.get("min"))
        self.rule(where, path, "max", installed.get("max"), ours.get("max"))
        self.rule(where, path, "pattern", installed.get("pattern"), ours.get("pattern"))
        values = [tuple(sorted(side["enum"])) if "enum" in side else None for side in (installed, ours)]
        self.rule(where, path, "enum", *values)

    def member(self, operation, side, path, installed, ours):
        where = f"{operation} {side} {path}"
        shape = self.shapes[installed["shape"]]
        kinds = KINDS[ours["kind"]]
        if shape["type"] not in (kinds if isinstance(kinds, tuple) else (kinds,)):
            self.problem(where, f"is {ours['kind']}, the model says {shape['type']}")
            return
        self.rule(where, path, "sensitive", shape.get("sensitive", path.endswith(".SourceResult")), ours["sensitive"])  # SourceResult has the value
        token = bool(installed.get("idempotencyToken"))
        self.rule(where, path, "idempotency_token", token, ours.get("idempotency_token", False))
        if side == "input":  # the bounds of replies are the service's promise, not a check
            self.bounds(where, path, shape, ours)
        if ours["kind"] == "strings" and side == "input":
            self.bounds(where, path + "[]", self.shapes[shape["member"]["shape"]], ours["element"])
        if not ours.get("members", True):
            return  # a kind of thing that there is none of here: the list is always empty
        if ours["kind"] == "structures":
            self.members(operation, side, path + ".", self.shapes[shape["member"]["shape"]], ours["members"])
        if ours["kind"] == "structure":
            self.members(operation, side, path + ".", shape, ours["members"])

    def members(self, operation, side, prefix, shape, members):
        installed = shape["members"]
        required = set(shape.get("required", []))
        ours = {member["name"]: member for member in members}
        for name in installed.keys() - ours.keys():
            if not self.is_not_here(operation, side, prefix + name):
                self.problem(f"{operation} {side}", f"{prefix}{name} is missing")
        for name, member in ours.items():
            path = prefix + name
            self.seen.add((operation, side, path))
            if name not in installed:
                if (operation, side, path) not in self.newer_members:
                    self.problem(f"{operation} {side}", f"{path} is not in the model")
                continue
            if member.get("refused"):
                continue
            if side == "input":  # of replies it is the service's promise, not a check
                self.rule(f"{operation} {side} {path}", path, "required", name in required, member["required"])
            self.member(operation, side, path, installed[name], member)

    def operation(self, ours):
        name = ours["name"]
        installed = self.operations.get(name)
        if ours["action"] != f"{self.service}:{OTHER_ACTIONS.get(name, name)}":
            self.problem(name, f"its action is {ours['action']}")
        if installed is None:
            if name not in self.newer_operations | OWN_OPERATIONS:
                self.problem(name, "is not an operation of the service")
            self.seen |= {key for key in self.newer_members | self.newer_errors if key[0] == name}  # for the newest SDK to judge
            return
        theirs = {error["shape"] for error in installed.get("errors", [])}
        self.seen |= {(name, error) for error in ours["errors"]}
        if self.service in ("kms", "ssm"):
            theirs &= set(ours["errors"])  # many are of what only AWS has: hardware, key stores, grants
        differences = theirs ^ set(ours["errors"])
        if self.service in ("iam", "sts"):  # codes, and many that nothing here gives
            codes = {self.shapes[error]["error"]["code"] for error in theirs}
            differences = {error for error in set(ours["errors"]) - codes if (name, error) not in UNLISTED_ERRORS}
        for error in sorted(differences):
            if (name, error) not in self.newer_errors:
                self.problem(name, f"error {error} is {'missing' if error in theirs else 'not in the model'}")
        for side in ("input", "output"):
            shape = self.shapes[installed[side]["shape"]] if side in installed else {"members": {}}
            self.members(name, side, "", shape, ours[side])


def missing_operations(service, table):
    """Problems: the table is the whole service."""
    return [f"{name}: is missing" for name in sorted(set(service) - set(table))]


def rest_problems(service, operations):
    """Each member of a modelled request must be served. The table must have all of IAM Roles Anywhere."""
    try:
        model = model_load(service)
    except FileNotFoundError:
        return []
    ours = {operation["name"]: operation for operation in operations if operation["service"] == service}
    problems = missing_operations(model["operations"], ours) if service == "rolesanywhere" else []
    for name in sorted(model["operations"].keys() & ours.keys()):
        shape = model["shapes"][model["operations"][name]["input"]["shape"]]
        if "payload" in shape:
            shape = model["shapes"][shape["members"][shape["payload"]]["shape"]]
        served = {member["name"] for member in ours[name]["input"]}
        problems += [f"{name} input: {member} is missing" for member in sorted(shape["members"].keys() - served)]
    return [f"{service}: {text}" for text in problems]


def model_load(service):
    """The model inside the installed package; no copy of it lies here."""
    folder = os.path.join(os.path.dirname(botocore.__file__), "data", service, {**VERSIONS, **REST_VERSIONS}[service])
    plain = os.path.join(folder, "service-2.json")
    if os.path.exists(plain):
        with open(plain, encoding="utf-8") as file:
            return json.load(file)
    with gzip.open(plain + ".gz", "rt", encoding="utf-8") as file:
        return json.load(file)


def main():
    output = subprocess.run([sys.argv[1], "operations", "--json"], check=True, stdout=subprocess.PIPE).stdout
    operations = json.loads(output)["operations"]
    comparisons = {service: Comparison(service) for service in VERSIONS}
    comparison = comparisons["secretsmanager"]
    names = [operation["name"] for operation in operations if operation["service"] == "secretsmanager"]
    if not names or len({(operation["service"], operation["name"]) for operation in operations}) != len(operations):
        comparison.problem("table", "is empty, or an operation stands in it twice")
    comparison.problems += missing_operations(comparison.operations.keys() | NEWER_OPERATIONS, names)
    for operation in operations:
        if operation["service"] not in REST_VERSIONS:
            comparisons[operation["service"]].operation(operation)
    seen = set().union(*(one.seen for one in comparisons.values()))
    for key in sorted(NOT_YET & seen):
        comparison.problem("NOT_YET", f"{key} is in the table: take the line out")
    for one, seen_here in ((comparison, seen), (comparisons["kms"], comparisons["kms"].seen)):
        for key in sorted((one.newer_members | one.newer_errors | one.newer_rules.keys()) - seen_here):
            one.problem("NEWER", f"{key} is not in the table: take the line out")
    problems = [f"{service}: {text}" for service, one in comparisons.items() for text in one.problems]
    problems += [text for service in REST_VERSIONS for text in rest_problems(service, operations)]
    for text in problems:
        print(text, file=sys.stderr)
    print(f"{len(operations)} operations, {len(problems)} differences from botocore {botocore.__version__}")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
