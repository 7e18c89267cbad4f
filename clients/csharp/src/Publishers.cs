using System;
using System.Collections.Generic;
using System.Linq;
using System.Threading.Tasks;

namespace Grapevine {
  /// <summary>The open publishers of a client.</summary>
  internal sealed class Publishers {
    private const int OpenMax = 256; // As many as a session has parts.
    private readonly HashSet<Publisher> open = new HashSet<Publisher>();
    private bool isClosed;

    public EventRoutes Routes { get; set; }
    public Action<Exception> Report { get; set; }

    public Publisher Open() {
      lock (open) {
        if (isClosed) throw Support.Closed();
        if (open.Count == OpenMax)
          throw new InvalidOperationException($"{OpenMax} publishers are open; dispose some");
        var publisher = new Publisher(this);
        open.Add(publisher);
        return publisher;
      }
    }

    public void Remove(Publisher publisher) { lock (open) open.Remove(publisher); }

    /// <summary>Waits for their events. They report their failures.</summary>
    public Task Close() {
      Publisher[] all;
      lock (open) { isClosed = true; all = open.ToArray(); }
      return Task.WhenAll(all.Select(each => each.End()));
    }
  }
}
