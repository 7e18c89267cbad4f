using System;
using System.Text;
using System.Threading.Tasks;

// Public calls enter the internal classes through Task.Run. So the awaits there never return to
// the application's context, and an application that blocks on a task cannot deadlock.
namespace Grapevine {
  /// <summary>The base of the errors that come from the daemon or its absence.</summary>
  public abstract class GrapevineException : Exception {
    internal GrapevineException(string message, Exception cause) : base(message, cause) { }
  }

  /// <summary>The daemon has refused a request, which has changed nothing.</summary>
  public sealed class RefusedException : GrapevineException {
    internal RefusedException(int status, Json why, string retryAfter) : base(null, null) {
      (Status, Cure, Field) = (status, why["cure"].Text, why["field"].Text);
      Detail = why["detail"].Text ?? $"HTTP {status}";
      RetryAfterMs = ushort.TryParse(retryAfter, out var seconds) ? seconds * 1000 : 0;
    }

    public int Status { get; }
    public string Detail { get; }
    public string Cure { get; }
    public string Field { get; }
    public override string Message => string.IsNullOrEmpty(Cure) ? Detail : $"{Detail}; {Cure}";
    internal int RetryAfterMs { get; }
  }

  /// <summary>No daemon has answered. If WasSent, the request may have had its effect.</summary>
  public sealed class UnavailableException : GrapevineException {
    internal UnavailableException(string reason, Exception cause = null)
      : base(cause == null ? reason : $"{reason}: {cause.Message}", cause) { }

    public bool WasSent { get; internal set; }
    internal bool IsInDoubt { get; set; } // The daemon has answered 504.
  }

  /// <summary>The daemon's current list of the service is empty.</summary>
  public sealed class NoInstanceException : GrapevineException {
    internal NoInstanceException(string service) : base(
      $"the service '{service}' has no available instance; see 'grapevine status'", null) { }
  }

  /// <summary>Throw it in CallAsync if the instance cannot have received the request.</summary>
  public sealed class NotSentException : Exception {
    public NotSentException(Exception cause = null)
      : base(cause?.Message ?? "the request was not sent", cause) { }
  }

  /// <summary>Throw it in CallAsync if the instance may have received the request.</summary>
  public sealed class NoAnswerException : Exception {
    public NoAnswerException(Exception cause = null)
      : base(cause?.Message ?? "the instance has not answered", cause) { }

    internal IDisposable Refusal { get; set; } // An answer with the status 503.
  }

  internal static class Support {
    public static string Utf8(byte[] data) => data == null ? null : Encoding.UTF8.GetString(data);
    public static long? Ms(TimeSpan? time) => (time?.Ticks + 9999) / 10000;
    public static int PauseMs(int failures) => failures > 4 ? 500 : 20 << failures;
    public static int StatusOf(Exception error) => (error as RefusedException)?.Status ?? 0;
    public static bool HasStatus(Exception error, params int[] all) =>
      Array.IndexOf(all, StatusOf(error)) >= 0;
    public static bool IsUnknownRoute(Exception error) =>
      StatusOf(error) == 404 && ((RefusedException)error).Field == "path";
    public static bool IsInDoubt(Exception error) =>
      (error as UnavailableException)?.IsInDoubt == true;
    public static Exception Closed() => new ObjectDisposedException(null, "it is closed");
  }

  /// <summary>The lock of some state, which also lets tasks wait for changes of it.</summary>
  internal sealed class Watch {
    private TaskCompletionSource<bool> changed;

    public void Update(Action change) {
      lock (this) {
        change();
        changed?.SetResult(true);
        changed = null;
      }
    }

    /// <summary>Returns false after the deadline.</summary>
    public async Task<bool> Until(Func<bool> isDone, Deadline deadline) {
      for (Task next; (next = NextChange(isDone)) != null;) {
        if (!await deadline.Wait(next).ConfigureAwait(false)) return false;
      }
      return true;
    }

    /// <summary>Null if it is done.</summary>
    public Task NextChange(Func<bool> isDone) {
      var options = TaskCreationOptions.RunContinuationsAsynchronously;
      lock (this) {
        if (isDone()) return null;
        return (changed = changed ?? new TaskCompletionSource<bool>(options)).Task;
      }
    }
  }
}
