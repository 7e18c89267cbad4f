package grapevine;

import java.util.Map;

/** What a subscription delivers. */
public sealed interface Item {
  record Event(
      String id, String topic, byte[] payload, String publisher, long sequence, long publishedAtMs)
      implements Item, Payload {}

  /** These events of this publisher are lost. Their topics are unknown. */
  record Gap(String publisher, long first, long last) implements Item {}

  /** Items may be missing here: read members, records and keys again if you keep a copy. */
  record Missed(String reason) implements Item {}

  record MemberChange(String kind, Member member) implements Item {}

  /** Keys of the record of the member with this id. A deleted one has the value null. */
  record RecordChange(String member, Map<String, String> changes) implements Item {}

  /** The entry is null if the key was deleted. */
  record KeyChange(String key, Entry entry) implements Item {}

  record ServiceChange(String kind, Instance instance) implements Item {}
}
