package grapevine;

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
    Long rttUs) {}
