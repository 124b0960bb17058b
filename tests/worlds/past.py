"""The past of an account before `protect`. Each function leaves secrets that the checks and the access table then watch."""
from facts import Secret, token


def create(world, name, region, **members):
    secret = Secret(world, name).create(client=world.client.but(region=region), **members)
    world.access.watch(secret, region)
    return secret


def create_key(world, region, alias=None, **members):
    client = world.client.but(region=region)
    world.circumstances.update(["multi-region-key"] * ("MultiRegion" in members))
    key = client.must("kms:CreateKey", **members)["KeyMetadata"]["Arn"]
    if alias:
        client.must("kms:CreateAlias", AliasName=alias, TargetKeyId=key)
    return key


def home(world):
    create(world, "prod/db", world.plan.members[0])


def scattered(world):
    for region in world.plan.members:
        create(world, f"service/{region}/db", region)


def replicas(world):
    primary, *others = world.rng.sample(world.plan.members, world.rng.randint(2, len(world.plan.members)))
    create(world, "prod/replicated", primary, AddReplicaRegions=[{"Region": region} for region in others])


def regional_keys(world):
    for region in world.rng.sample(world.plan.members, world.rng.randint(1, 2)):
        create(world, f"keyed/{region}", region, KmsKeyId=create_key(world, region))


def former_key(world):
    """The first version has no label when the secret gets the default key, so it stays under its own key."""
    region = world.rng.choice(world.plan.members)
    secret, client = create(world, "keyed/former", region, KmsKeyId=create_key(world, region)), world.client.but(region=region)
    for _ in range(2):
        client.must("PutSecretValue", SecretId=secret.name, SecretString=secret.states[-1], ClientRequestToken=token())
    client.must("UpdateSecret", SecretId=secret.name, KmsKeyId="alias/aws/secretsmanager", ClientRequestToken=token())
    world.access.watch(secret, region, VersionId=secret.version)


def replica_key(world):
    primary, other = world.rng.sample(world.plan.members, 2)
    create(world, "keyed/replica", primary, AddReplicaRegions=[{"Region": other, "KmsKeyId": create_key(world, other)}])


def equal_aliases(world):
    for region in world.plan.members:
        create_key(world, region, alias="alias/app")
    create(world, "keyed/alias", world.plan.members[0], KmsKeyId="alias/app")


def lone_multi_region_key(world):
    region = world.plan.members[0]
    create(world, "keyed/lone", region, KmsKeyId=create_key(world, region, MultiRegion=True))


def multi_region_pair(world):
    """This is AWS's recipe for disaster recovery: a key with one replica key, and a replica of the secret under that key."""
    primary, other = world.plan.members[:2]
    key = create_key(world, primary, MultiRegion=True)
    world.client.but(region=primary).must("kms:ReplicateKey", KeyId=key, ReplicaRegion=other)
    create(world, "keyed/pair", primary, KmsKeyId=key, AddReplicaRegions=[{"Region": other, "KmsKeyId": key.replace(primary, other)}])
