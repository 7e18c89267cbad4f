package grapevine;

import java.net.URI;
import java.util.List;
import java.util.Map;

/** A service on one host. {@code rttUs} is null while the round trip is unknown. */
public record Instance(
    String id,
    String name,
    String address,
    int port,
    List<String> tags,
    Map<String, String> metadata,
    int weight,
    String status,
    boolean isAvailable,
    String host,
    String hostId,
    Map<String, String> labels,
    Long rttUs) {
  /** Such as 10.0.0.7:80 or [fd00::7]:80. Without a port it is the address. */
  public String endpoint() {
    return port == 0 ? address : authority();
  }

  /**
   * Such as http://[fd00::7]:80, without a path. A zone id is not escaped, because Java would read
   * the escape as part of the interface's name.
   *
   * @throws IllegalArgumentException if {@link URI} rejects the address, as it does a zone id with
   *     a hyphen
   */
  public URI url() {
    return URI.create("http://" + authority());
  }

  /** Unique in the overlay. */
  String key() {
    return hostId + "/" + id;
  }

  String authority() {
    return (address.contains(":") ? "[" + address + "]" : address) + (port == 0 ? "" : ":" + port);
  }
}
