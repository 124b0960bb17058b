package clients;

import java.sql.DriverManager;
import java.sql.SQLException;

/** Opens database connections through AWS's Secrets Manager JDBC driver. The program never sees a password. */
public final class Jdbc {
    private Jdbc() {}

    public static void main(String[] arguments) throws Exception {
        Commands.redirectLogs();
        Class.forName("com.amazonaws.secretsmanager.sql.AWSSecretsManagerPostgreSQLDriver");
        Commands.serve(words -> switch (words[0]) {
            case "log-in" -> logIn(words[1], words[2]);
            default -> throw new IllegalArgumentException("There is no command " + words[0]);
        });
    }

    /** Opens a new connection, and returns the name of its user. The driver takes the secret's name in place of a user name. */
    private static String logIn(String url, String secret) throws SQLException {
        try (var connection = DriverManager.getConnection(url, secret, null);
                var statement = connection.createStatement();
                var rows = statement.executeQuery("SELECT session_user")) {
            rows.next();
            return rows.getString(1);
        }
    }
}
