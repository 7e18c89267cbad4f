package grapevine;

/**
 * An event that one worker of a group gets. The attempt is 1 at first. Above 1, the job may have
 * begun before.
 */
public record Job(Item.Event event, int attempt) implements Payload {
  @Override
  public byte[] payload() {
    return event.payload();
  }
}
