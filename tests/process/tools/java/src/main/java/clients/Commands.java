package clients;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.Collections;
import java.util.Map;

/** Implements the client's side of the protocol that tests/process/living_client.py describes. */
final class Commands {
    /** The first element of {@code words} is the command's name, and the others are its arguments. */
    interface Handler {
        Object run(String[] words) throws Exception;
    }

    private Commands() {}

    /** Sends the libraries' logs to standard error, so that standard output carries only answers. */
    static void redirectLogs() {
        System.setOut(System.err);
    }

    static void serve(Handler handler) throws IOException {
        var json = new ObjectMapper();
        var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        var output = new PrintStream(new FileOutputStream(FileDescriptor.out), true, StandardCharsets.UTF_8);
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            Map<String, Object> answer;
            try {
                answer = Collections.singletonMap("result", handler.run(json.readValue(line, String[].class)));
            } catch (Exception error) {
                error.printStackTrace();
                answer = Map.of("error", error.getClass().getSimpleName());
            }
            output.println(json.writeValueAsString(answer));
        }
    }
}
