using System;
using System.Collections.Generic;
using System.Linq;

namespace Grapevine {
  /// <summary>What is not given comes from GRAPEVINE_URL and so on, or from files.</summary>
  public sealed class ClientOptions {
    public string Overlay { get; set; }
    public string Url { get; set; }
    public string Token { get; set; }
    public string TokenFile { get; set; }
    /// <summary>The daemon's state folder. With it, only GRAPEVINE_OVERLAY is read.</summary>
    public string State { get; set; }
    public string CaFile { get; set; }
    /// <summary>How long a request waits for a daemon that is away or busy.</summary>
    public TimeSpan Timeout { get; set; } = TimeSpan.FromSeconds(30);
  }

  /// <summary>What a subscription follows. If it names nothing: all events. One that was assigned
  /// only empty lists is refused.</summary>
  public sealed class Filter {
    private List<string> topics = new List<string>(), keys = new List<string>();
    private List<string> services = new List<string>();

    public List<string> Topics { get => topics; set => (topics, HasList) = (value, true); }
    public List<string> Keys { get => keys; set => (keys, HasList) = (value, true); }
    public List<string> Services { get => services; set => (services, HasList) = (value, true); }
    internal bool HasList { get; private set; }
    public bool Members { get; set; }
    public bool Records { get; set; }
    public bool FromOldest { get; set; }
    public string Cursor { get; set; }
  }

  /// <summary>An instance that is Critical is in no list.</summary>
  public enum Health { Passing, Warning, Critical }

  /// <summary>An instance to register. Only the name is required.</summary>
  public sealed class Service {
    public string Name { get; set; }
    public int? Port { get; set; }
    public string Id { get; set; }
    public string Address { get; set; }
    public int? Weight { get; set; }
    public Health Status { get; set; }
    public int? Needs { get; set; }
    public string Policy { get; set; }
    public bool? External { get; set; }
    public List<string> Tags { get; set; } = new List<string>();
    public List<Check> Checks { get; set; } = new List<Check>();
    public Dictionary<string, string> Metadata { get; set; }

    internal Dictionary<string, object> Body() => new Dictionary<string, object> {
      { "name", Name }, { "port", Port }, { "id", Id }, { "address", Address },
      { "weight", Weight }, { "needs", Needs }, { "policy", Policy }, { "tags", Tags },
      { "external", External }, { "metadata", Metadata },
      { "checks", Checks.Select(check => check.Body()) },
    };
  }

  /// <summary>A test that the daemon repeats. Its type is http, tcp, ttl or process.</summary>
  public sealed class Check {
    public string Type { get; set; }
    public string Target { get; set; }
    public string Name { get; set; }
    public string Method { get; set; }
    public Dictionary<string, string> Headers { get; set; }
    public bool? Insecure { get; set; }
    public int? Rise { get; set; }
    public int? Fall { get; set; }
    public TimeSpan? Interval { get; set; }
    public TimeSpan? Timeout { get; set; }
    public TimeSpan? Ttl { get; set; }
    public TimeSpan? RemoveAfter { get; set; }

    internal Json Body() => Json.Of(new Dictionary<string, object> {
      { "type", Type }, { "target", Target }, { "name", Name }, { "method", Method },
      { "headers", Headers }, { "insecure", Insecure }, { "rise", Rise }, { "fall", Fall },
      { "interval_ms", Support.Ms(Interval) }, { "timeout_ms", Support.Ms(Timeout) },
      { "ttl_ms", Support.Ms(Ttl) }, { "remove_after_ms", Support.Ms(RemoveAfter) },
    });
  }

  /// <summary>What the daemon has sent. Data also has the fields of newer daemons.</summary>
  public abstract class Value {
    private Json data;

    public Json Data { get { return data ?? (data = MakeData()); } internal set { data = value; } }
    internal virtual Json MakeData() => null;
  }

  /// <summary>A daemon of the overlay. Its status is alive, suspect, dead or left.</summary>
  public sealed class Member : Value {
    public string Id => Data["id"].Text;
    public string Name => Data["name"].Text;
    public string Status => Data["status"].Text;
    public bool IsSelf => Data["is_self"].IsTrue;
    public IReadOnlyList<string> Addresses => Data["addresses"].Map(each => each.Text);
    public IReadOnlyDictionary<string, string> Labels => Data["labels"].ToTexts();
    internal static Member Of(Json data) => new Member { Data = data };
  }

  /// <summary>A service on one host. Only Owner returns one that this host avoids.</summary>
  public sealed class Instance : Value {
    private string authority; // Each call by name reads it.

    public string Id => Data["id"].Text;
    public string Name => Data["name"].Text;
    public string Address => Data["address"].Text;
    public int Port => (int)Data["port"].Number;
    public int Weight => (int)Data["weight"].Number;
    public string Status => Data["status"].Text;
    public string Host => Data["host"].Text;
    public string HostId => Data["host_id"].Text;
    public bool IsAvailable => Data["is_available"].IsTrue;
    public bool IsAvoided => Data["is_avoided"].IsTrue;
    public long? RttMicroseconds => Data["rtt_us"].IsNull ? (long?)null : Data["rtt_us"].Number;
    public IReadOnlyList<string> Tags => Data["tags"].Map(each => each.Text);
    public IReadOnlyDictionary<string, string> Metadata => Data["metadata"].ToTexts();
    public IReadOnlyDictionary<string, string> Labels => Data["labels"].ToTexts();
    /// <summary>Such as 10.0.0.7:80 or [fd00::7]:80. Without a port: the address.</summary>
    public string Endpoint => Port == 0 ? Address : Authority;
    public string Url => "http://" + Authority.Replace("%", "%25");
    internal string Key => $"{HostId}/{Id}";
    internal string Authority => authority = authority ??
      (Address.Contains(':') ? $"[{Address}]" : Address) + (Port == 0 ? "" : $":{Port}");
  }

  /// <summary>A key of the shared map. Its type is value, counter or set.</summary>
  public sealed class Entry : Value {
    // Only a value that came as raw bytes has these. Its JSON is made when it is read.
    private readonly Json head;
    private readonly byte[] value;

    public Entry() { }

    internal Entry(Json head, byte[] value) { this.head = head; this.value = value; }

    public string Key => Head["key"].Text;
    public string Type => Head["type"].Text;
    public string Version => Head["version"].Text;
    public byte[] Value => (byte[])value?.Clone() ?? Data.BytesAt("value");
    public long Count => Head["count"].Number;
    public IReadOnlyList<string> Elements => Head["elements"].Map(each => each.Text);

    /// <summary>Writes and subscriptions list only 1,024 of the elements.</summary>
    public long ElementCount => Head["element_count"].Number;
    private Json Head => head ?? Data;
    internal static Entry Of(Json data) => data.IsNull ? null : new Entry { Data = data };

    internal override Json MakeData() => head == null ? null : Json.WithBytes(
      head.Fields.Where(each => each.Key != "value_bytes")
        .ToDictionary(each => each.Key, each => each.Value), "value", value);
  }

  /// <summary>Programs on one host. They are confirmed, assumed, behind or refused.</summary>
  public sealed class Reader : Value {
    public string Host => Data["host"].Text;
    public string Kind => Data["kind"].Text;
    public string Who => Data["who"].Text;
    public long Count => Data["count"].Number;
    public string State => Data["state"].Text;
    public string Reason => Data["reason"].Text;
  }

  /// <summary>The readers that are Behind may still send requests to the instance.</summary>
  public sealed class DrainResult : Value {
    public bool IsConfirmed => Data["is_confirmed"].IsTrue;
    public IReadOnlyList<Reader> Readers => Data["readers"].Map(it => new Reader { Data = it });
    public IEnumerable<Reader> Behind =>
      Readers.Where(each => each.State != "confirmed" && each.State != "assumed");
  }

  /// <summary>A query or an answer, with the name of the member that has sent it.</summary>
  public sealed class Message : Value {
    public string Sender => Data["from"]["name"].Text ?? Data["member"]["name"].Text;
    public byte[] Payload => Data.BytesAt("payload");
    public string Text => Support.Utf8(Payload);
  }

  /// <summary>Missing has the members that should have answered, each with the reason.</summary>
  public sealed class QueryResult : Value {
    public IReadOnlyList<Message> Answers => Data["answers"].Map(it => new Message { Data = it });
    public IReadOnlyDictionary<string, string> Missing => Data["missing"].Items
      .GroupBy(it => it["name"].Text).ToDictionary(it => it.Key, it => it.First()["reason"].Text);
  }

  /// <summary>What a subscription delivers: one of the classes below.</summary>
  public abstract class Item : Value { }

  public sealed class PublishedEvent : Item {
    // Only an event of a batch has these. Its id and its JSON are made when they are read.
    private readonly Json batch;
    private readonly int index;
    private readonly string topic;
    private readonly byte[] payload;

    public PublishedEvent() { }

    internal PublishedEvent(Json batch, int index, string topic, byte[] payload) {
      this.batch = batch;
      this.index = index;
      this.topic = topic;
      this.payload = payload;
    }

    public string Id => batch == null ? Data["id"].Text : EventBatch.IdOf(batch, batch, index);
    public string Topic => topic ?? Data["topic"].Text;
    public byte[] Payload => batch == null ? Data.BytesAt("payload") : (byte[])payload.Clone();
    public string Text => Support.Utf8(payload) ?? Data["payload"].Text ?? Support.Utf8(Payload);
    public string Publisher => (batch ?? Data)["publisher"].Text;
    public long Sequence => (batch ?? Data)["sequence"].Number + index;
    public long PublishedAtMs => (batch ?? Data)["published_at_ms"].Number;
    internal override Json MakeData() =>
      batch == null ? null : ReceivedBatch.DataOf(this, batch, index);
  }

  /// <summary>The events First to Last of a publisher are lost. Their topics are unknown.</summary>
  public sealed class Gap : Item {
    public string Publisher => Data["publisher"].Text;
    public long First => Data["first"].Number;
    public long Last => Data["last"].Number;
  }

  /// <summary>Items may be missing: refresh your copies of members, records and keys.</summary>
  public sealed class Missed : Item {
    public string Reason => Data["reason"].Text;
  }

  public sealed class MemberChange : Item {
    public string Kind => Data["kind"].Text;
    public Member Member => Member.Of(Data["member"]);
  }

  /// <summary>Keys of the record of one member. A deleted key has null.</summary>
  public sealed class RecordChange : Item {
    public string MemberId => Data["member"].Text;
    public IReadOnlyDictionary<string, string> Changes => Data["changes"].ToRecord();
  }

  /// <summary>Without an entry the key was deleted.</summary>
  public sealed class KeyChange : Item {
    public string Key => Data["key"].Text;
    public Entry Entry => Entry.Of(Data["entry"]);
  }

  public sealed class ServiceChange : Item {
    public string Kind => Data["kind"].Text;
    public Instance Instance => new Instance { Data = Data["instance"] };
  }
}
