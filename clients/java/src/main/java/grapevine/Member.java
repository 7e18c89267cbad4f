package grapevine;

import java.util.List;
import java.util.Map;

/** A daemon of the overlay. Its status is alive, suspect, dead or left. */
public record Member(
    String id,
    String name,
    String status,
    List<String> addresses,
    Map<String, String> labels,
    boolean isSelf) {}
