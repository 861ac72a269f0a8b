package ottla.junit;

import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.time.Duration;
import java.util.Map;

/** Sends requests to a temporary cluster's route {@code /faults}, never through a proxy. */
final class Http {
    private static final Duration RESPONSE_TIME_MAX = Duration.ofMinutes(2);
    private static final HttpClient CLIENT = HttpClient.newBuilder()
            .proxy(HttpClient.Builder.NO_PROXY)
            .version(HttpClient.Version.HTTP_1_1)
            .build();

    private Http() {}

    /** Returns the fields of the response. */
    static Map<String, String> exchange(String method, String url, String body) {
        var request = HttpRequest.newBuilder(URI.create(url))
                .method(method, BodyPublishers.ofString(body))
                .header("Content-Type", "application/json")
                .timeout(RESPONSE_TIME_MAX)
                .build();
        try {
            var response = CLIENT.send(request, BodyHandlers.ofString());
            Map<String, String> fields = FlatJson.read(response.body());
            if (response.statusCode() != 200) {
                throw new OttlaException(fields.getOrDefault("error", response.body()));
            }
            return fields;
        } catch (IOException | InterruptedException error) {
            throw new OttlaException("the cluster did not answer at " + url, error);
        }
    }
}
