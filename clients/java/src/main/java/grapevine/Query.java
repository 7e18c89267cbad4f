package grapevine;

import java.util.List;
import java.util.Map;

/** A question of the member with this name. */
public record Query(String sender, byte[] payload) implements Payload {
  public record Answer(String member, byte[] payload) implements Payload {}

  /** {@code missing} has the names of the members that should have answered, with reasons. */
  public record Result(List<Answer> answers, Map<String, String> missing) {}
}
