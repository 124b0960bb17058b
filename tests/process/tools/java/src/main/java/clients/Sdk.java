package clients;

import java.io.IOException;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import software.amazon.awssdk.core.SdkBytes;
import software.amazon.awssdk.services.kms.KmsClient;
import software.amazon.awssdk.services.secretsmanager.SecretsManagerAsyncClient;
import software.amazon.awssdk.services.secretsmanager.SecretsManagerClient;
import software.amazon.awssdk.services.secretsmanager.model.Filter;
import software.amazon.awssdk.services.secretsmanager.model.SecretListEntry;
import software.amazon.awssdk.services.secretsmanager.model.SecretValueEntry;
import software.amazon.awssdk.services.secretsmanager.model.SecretVersionsListEntry;
import software.amazon.awssdk.services.sts.StsClient;
import software.amazon.awssdk.services.sts.auth.StsAssumeRoleCredentialsProvider;

/** Calls the AWS SDK for Java v2. Every client takes its endpoint, region and access key from the environment. */
public final class Sdk {
    private static final HexFormat HEX = HexFormat.of();

    private final SecretsManagerAsyncClient asynchronous = SecretsManagerAsyncClient.create();
    private final KmsClient kms = KmsClient.create();
    private SecretsManagerClient secrets = SecretsManagerClient.create();

    private Sdk() {}

    public static void main(String[] arguments) throws IOException {
        Commands.redirectLogs();
        Commands.serve(new Sdk()::run);
    }

    private Object run(String[] words) {
        return switch (words[0]) {
            case "create" -> secrets.createSecret(request -> request.name(words[1]).secretString(words[2])).arn();
            case "create-binary" -> secrets.createSecret(request -> request.name(words[1]).secretBinary(bytes(words[2])).kmsKeyId(words[3])).arn();
            case "put" -> secrets.putSecretValue(request -> request.secretId(words[1]).secretString(words[2])).versionId();
            case "get" -> secrets.getSecretValue(request -> request.secretId(words[1])).secretString();
            case "get-stage" -> secrets.getSecretValue(request -> request.secretId(words[1]).versionStage(words[2])).secretString();
            case "get-binary" -> hex(secrets.getSecretValue(request -> request.secretId(words[1])).secretBinary());
            case "get-async" -> asynchronous.getSecretValue(request -> request.secretId(words[1])).join().secretString();
            case "created" -> secrets.describeSecret(request -> request.secretId(words[1])).createdDate().toEpochMilli();
            case "delete" -> secrets.deleteSecret(request -> request.secretId(words[1])).name();
            case "list" -> secrets.listSecretsPaginator(request -> request.maxResults(2)).stream()
                    .map(page -> page.secretList().stream().map(SecretListEntry::name).toList()).toList();
            case "batch" -> secrets.batchGetSecretValuePaginator(request -> request.maxResults(2)
                            .filters(List.of(Filter.builder().key("name").values(words[1]).build()))).stream()
                    .map(page -> page.secretValues().stream().map(SecretValueEntry::secretString).toList()).toList();
            case "versions" -> secrets.listSecretVersionIdsPaginator(request -> request.secretId(words[1]).maxResults(1)).stream()
                    .flatMap(page -> page.versions().stream()).map(SecretVersionsListEntry::versionId).toList();
            case "assume" -> assume(words[1]);
            case "create-key" -> kms.createKey().keyMetadata().arn();
            case "encrypt" -> hex(kms.encrypt(request -> request.keyId(words[1]).plaintext(bytes(words[2]))
                    .encryptionContext(Map.of("purpose", words[3]))).ciphertextBlob());
            case "decrypt" -> hex(kms.decrypt(request -> request.ciphertextBlob(bytes(words[1]))
                    .encryptionContext(Map.of("purpose", words[2]))).plaintext());
            default -> throw new IllegalArgumentException("There is no command " + words[0]);
        };
    }

    /** Makes all later synchronous calls of Secrets Manager use a session of the role. Returns the session's ARN. */
    private String assume(String role) {
        var session = StsAssumeRoleCredentialsProvider.builder().stsClient(StsClient.create())
                .refreshRequest(request -> request.roleArn(role).roleSessionName("java")).build();
        String arn = StsClient.builder().credentialsProvider(session).build().getCallerIdentity().arn();
        secrets = SecretsManagerClient.builder().credentialsProvider(session).build();
        return arn;
    }

    private static SdkBytes bytes(String hex) {
        return SdkBytes.fromByteArray(HEX.parseHex(hex));
    }

    private static String hex(SdkBytes bytes) {
        return HEX.formatHex(bytes.asByteArray());
    }
}
