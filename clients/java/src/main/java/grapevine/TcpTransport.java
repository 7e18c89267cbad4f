package grapevine;

import grapevine.GrapevineException.Unavailable;
import java.io.IOException;
import java.net.ConnectException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpConnectTimeoutException;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLHandshakeException;
import javax.net.ssl.TrustManagerFactory;

/** For http:// and https://. */
final class TcpTransport implements Transport {
  private final String ca;
  private HttpClient client; // Made at its first use, because that takes long.

  TcpTransport(String ca) {
    this.ca = ca;
  }

  @Override
  public Response send(Request request) throws IOException, InterruptedException {
    var builder =
        HttpRequest.newBuilder(URI.create(request.url() + request.path()))
            .method(request.method(), HttpRequest.BodyPublishers.ofByteArray(request.body()))
            .timeout(request.timeout());
    request.headers().forEach(builder::header);
    try {
      var answer = client().send(builder.build(), HttpResponse.BodyHandlers.ofInputStream());
      return new Response(
          answer.statusCode(), name -> answer.headers().firstValue(name).orElse(""), answer.body());
    } catch (ConnectException | HttpConnectTimeoutException | SSLHandshakeException failure) {
      throw new Unavailable("cannot reach the daemon at " + request.url(), failure, false);
    }
  }

  /** In Java 17 only the garbage collector can end an HttpClient. */
  synchronized void release() {
    client = null;
  }

  private synchronized HttpClient client() {
    if (client == null) {
      var builder = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1);
      if (!ca.isEmpty()) builder.sslContext(trust());
      client = builder.proxy(HttpClient.Builder.NO_PROXY).build();
    }
    return client;
  }

  private SSLContext trust() {
    try (var file = Files.newInputStream(Path.of(ca))) {
      var store = KeyStore.getInstance(KeyStore.getDefaultType());
      store.load(null);
      for (var each : CertificateFactory.getInstance("X.509").generateCertificates(file)) {
        store.setCertificateEntry("ca" + store.size(), each);
      }
      var trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
      trust.init(store);
      var context = SSLContext.getInstance("TLS");
      context.init(null, trust.getTrustManagers(), null);
      return context;
    } catch (IOException | GeneralSecurityException failure) {
      throw new Unavailable("cannot read the certificates in " + ca, failure, false);
    }
  }
}
