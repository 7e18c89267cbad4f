package grapevine;

import grapevine.GrapevineException.Unavailable;
import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;
import java.util.Map;
import java.util.function.UnaryOperator;

/** Sends one request. Throws {@link Unavailable} if it was certainly not sent. */
interface Transport {
  record Request(
      String method,
      String url,
      String path,
      Map<String, String> headers,
      byte[] body,
      Duration timeout) {}

  /** A header is "" if it is missing. Closing the body ends a read of another thread. */
  record Response(int status, UnaryOperator<String> header, InputStream body) {}

  Response send(Request request) throws IOException, InterruptedException;
}
