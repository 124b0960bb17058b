"""Encrypts or decrypts a file with a multi-Region keyring of the AWS Encryption SDK: encryption_sdk.py encrypt|decrypt|discover ARN FILE."""
import pathlib
import sys

import aws_encryption_sdk
from aws_cryptographic_material_providers.mpl import AwsCryptographicMaterialProviders, config, models

verb, key, file = sys.argv[1], sys.argv[2], pathlib.Path(sys.argv[3])
providers = AwsCryptographicMaterialProviders(config=config.MaterialProvidersConfig())
if verb == "discover":
    keyring = providers.create_aws_kms_mrk_discovery_multi_keyring(models.CreateAwsKmsMrkDiscoveryMultiKeyringInput(regions=[key.split(":")[3]]))
else:
    keyring = providers.create_aws_kms_mrk_multi_keyring(models.CreateAwsKmsMrkMultiKeyringInput(generator=key))
client = aws_encryption_sdk.EncryptionSDKClient()
if verb == "encrypt":
    file.write_bytes(client.encrypt(source=file.read_bytes(), keyring=keyring, encryption_context={"app": "shop"})[0])
else:
    print(client.decrypt(source=file.read_bytes(), keyring=keyring)[0].decode())
