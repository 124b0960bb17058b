package clients;

import com.amazonaws.secretsmanager.caching.SecretCache;
import com.amazonaws.secretsmanager.caching.SecretCacheConfiguration;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.HexFormat;

/** Calls AWS's caching library for Java. One cache has the default lifetime of an hour, and the entries of the other expire quickly. */
public final class Cache {
    private static final long SHORT_LIFETIME_MS = 200;

    private Cache() {}

    public static void main(String[] arguments) throws IOException {
        Commands.redirectLogs();
        try (var cache = new SecretCache(); var expiring = new SecretCache(new SecretCacheConfiguration().withCacheItemTTL(SHORT_LIFETIME_MS))) {
            Commands.serve(words -> switch (words[0]) {
                case "get" -> cache.getSecretString(words[1]);
                case "get-binary" -> hex(cache.getSecretBinary(words[1]));
                case "get-expiring" -> expiring.getSecretString(words[1]);
                case "refresh" -> cache.refreshNow(words[1]);
                default -> throw new IllegalArgumentException("There is no command " + words[0]);
            });
        }
    }

    private static String hex(ByteBuffer buffer) {
        var bytes = new byte[buffer.remaining()];
        buffer.get(bytes);
        return HexFormat.of().formatHex(bytes);
    }
}
