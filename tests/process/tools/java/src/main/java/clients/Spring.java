package clients;

import java.io.IOException;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.EnableConfigurationProperties;

/** This Spring Boot application has no code for AWS. The test names its secrets in application.properties. */
@EnableAutoConfiguration
@EnableConfigurationProperties(Spring.Database.class)
public final class Spring {
    /** Spring binds the properties database.* to this bean, and binds them again after a reload. */
    @ConfigurationProperties("database")
    public static final class Database {
        private volatile String password;

        public String getPassword() {
            return password;
        }

        public void setPassword(String password) {
            this.password = password;
        }
    }

    public static void main(String[] arguments) throws IOException {
        Commands.redirectLogs();
        try (var context = SpringApplication.run(Spring.class, arguments)) {
            Commands.serve(words -> switch (words[0]) {
                case "property" -> context.getEnvironment().getProperty(words[1]);
                case "bound-password" -> context.getBean(Database.class).getPassword();
                default -> throw new IllegalArgumentException("There is no command " + words[0]);
            });
        }
    }
}
