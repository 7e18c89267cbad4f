import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpHandler;
import grapevine.Client;
import grapevine.ServiceHttpClient;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;

/** The handler that turns the server of the README into the program shop-java. */
final class Orders implements HttpHandler {
  private final HttpClient http;

  Orders(Client client) {
    http = new ServiceHttpClient(client, HttpClient.newHttpClient());
  }

  @Override
  public void handle(HttpExchange exchange) throws IOException {
    if (!exchange.getRequestMethod().equals("POST")) {
      exchange.sendResponseHeaders(200, -1);
      return;
    }
    var order = BodyPublishers.ofByteArray(exchange.getRequestBody().readAllBytes());
    try {
      Thread.sleep(Long.parseLong(System.getenv("DELAY_MS")));
      var request = HttpRequest.newBuilder(URI.create("http://stock/")).POST(order).build();
      var answer = http.send(request, BodyHandlers.ofByteArray());
      exchange.sendResponseHeaders(answer.statusCode(), 0);
      exchange.getResponseBody().write(answer.body());
    } catch (InterruptedException interruption) {
      throw new IOException(interruption);
    }
  }
}
