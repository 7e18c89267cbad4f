#if NET
using System;
using System.Linq;
using System.Net;
using System.Net.Http;
using System.Net.Http.Json;
using System.Threading;
using System.Threading.Tasks;

namespace Grapevine {
  /// <summary>Lets an HttpClient call services by name, as in http://web/orders. A host without a
  /// dot, other than localhost, is a service if it has no port. With the default port written out,
  /// the daemon or a saved list must know that name, unless the daemon is away and the name does
  /// not resolve. Other URLs pass unchanged.</summary>
  public sealed class GrapevineHandler : HttpMessageHandler {
    private readonly LookupTable lookups;
    private readonly SocketsHttpHandler settings;
    private readonly HttpMessageInvoker others;
    private readonly SenderTable instances;

    /// <summary>The settings also apply to services, except for the proxy. Disposing the handler
    /// disposes the settings, but not the client.</summary>
    public GrapevineHandler(GrapevineClient client, SocketsHttpHandler settings = null) {
      ArgumentNullException.ThrowIfNull(client);
      this.settings = settings ??= new();
      _ = settings.CookieContainer; // The first read makes it, and all senders must share one.
      (lookups, others, instances) = (client.Lookups, new(settings), new(settings));
    }

    protected override Task<HttpResponseMessage> SendAsync(
      HttpRequestMessage request, CancellationToken cancellationToken) =>
      MayBeService(request.RequestUri) ? SendByName(request, cancellationToken)
        : others.SendAsync(request, cancellationToken);

    protected override HttpResponseMessage Send(
      HttpRequestMessage request, CancellationToken cancellationToken) =>
      MayBeService(request.RequestUri)
        ? Task.Run(() => SendByName(request, cancellationToken)).GetAwaiter().GetResult()
        : others.Send(request, cancellationToken);

    protected override void Dispose(bool disposing) {
      if (disposing) { others.Dispose(); instances.Dispose(); }
      base.Dispose(disposing);
    }

    private async ValueTask<bool> IsService(Uri uri, CancellationToken token) => MayBeService(uri)
      && (!HasPort(uri)
        || await lookups.Known.Has(uri.Host).WaitAsync(token).ConfigureAwait(false));

    // Uri hides a port that is the default of its scheme.
    private static bool HasPort(Uri uri) {
      var rest = uri.OriginalString.AsSpan().TrimStart()[(uri.Scheme.Length + "://".Length)..];
      var authority = rest.IndexOfAny("/?#") is var end and >= 0 ? rest[..end] : rest;
      return authority.LastIndexOf(':') > authority.LastIndexOf('@');
    }

    private static bool MayBeService(Uri uri) =>
      uri is { IsAbsoluteUri: true, IsDefaultPort: true, Host: not "localhost" }
      && uri.Scheme is "http" or "https" && !uri.Host.AsSpan().ContainsAny('.', ':');

    // Each redirect is a call of its own. If .NET followed it, a failure to connect to its target
    // would look as if the first request had not been sent.
    private async Task<HttpResponseMessage> SendByName(
      HttpRequestMessage request, CancellationToken token) {
      for (var redirects = 0; ; redirects++) {
        if (!await IsService(request.RequestUri, token).ConfigureAwait(false)) break;
        var isIdempotent = request.Method.Method
          is "GET" or "HEAD" or "OPTIONS" or "TRACE" or "PUT" or "DELETE";
        if (isIdempotent && request.Content is JsonContent json)
          await json.LoadIntoBufferAsync().WaitAsync(token).ConfigureAwait(false);
        else isIdempotent &= CanReplay(request.Content);
        HttpResponseMessage answer;
        var list = lookups.AcquireRecent(request.RequestUri.Host);
        try {
          if (!list.IsKnown)
            await list.Require(list, list.Session.Http.NewDeadline(token)).ConfigureAwait(false);
          answer = await CallService(list, request, isIdempotent, token).ConfigureAwait(false);
        }
        catch (NoAnswerException last) when (last.Refusal is HttpResponseMessage refusal) {
          answer = refusal;
        }
        catch (Exception last) when (last is NotSentException or NoAnswerException) {
          throw last.InnerException;
        }
        catch (GrapevineException why) {
          throw new HttpRequestException(HttpRequestError.NameResolutionError, why.Message, why);
        }
        finally { lookups.Release(list); }
        answer.RequestMessage = request;
        if (redirects == settings.MaxAutomaticRedirections || !TryRedirect(request, answer))
          return answer;
        answer.Dispose();
      }
      return await others.SendAsync(request, token).ConfigureAwait(false);
    }

    private Task<HttpResponseMessage> CallService(
      ServiceList list, HttpRequestMessage request, bool isIdempotent, CancellationToken token) {
      var isFirst = true;
      // Failing checks end one attempt at most, because the request may be their cause.
      var mayCut = request.Method.Method is "GET" or "HEAD";
      Call<HttpResponseMessage> call = null;
      call = new Call<HttpResponseMessage>(list, next => {
        // .NET silently repeats a request without content up to three times, even a POST. Empty
        // content prevents that, but adds Content-Length, which a first GET should not have.
        var mayRepeat = isFirst && isIdempotent;
        var content = request.Content ?? (mayRepeat ? null : new ByteArrayContent([]));
        // An attempt may leave headers in its message, so only the first uses the caller's.
        var needsCopy = !isFirst || content != request.Content || AllowsHttp3(request);
        isFirst = false;
        return instances.Reserve(next.Instance).Attempt(list, next.Key,
          needsCopy ? Copy(request, content) : request,
          mayResend: mayRepeat && list.Balancer.Count == 1,
          () => mayCut && list.IsFailing(next.Instance) && call.CanRepeatUnlisted(),
          whenCut: () => mayCut = false, token);
      }, isIdempotent);
      return call.Run(Deadline.Never(token), token);
    }

    // The copy is never disposed, because that would dispose the caller's content.
    private static HttpRequestMessage Copy(HttpRequestMessage request, HttpContent content) {
      var copy = new HttpRequestMessage(request.Method, request.RequestUri) {
        Content = content,
        Version = request.Version,
        VersionPolicy = request.VersionPolicy,
      };
      // HTTP/3 ignores ConnectCallback, so it would look for the service in DNS.
      if (AllowsHttp3(request)) {
        copy.Version = HttpVersion.Version20;
        copy.VersionPolicy = HttpVersionPolicy.RequestVersionOrLower;
      }
      foreach (var (key, value) in request.Options) copy.Options.Set(new(key), value);
      foreach (var (name, values) in request.Headers.NonValidated)
        copy.Headers.TryAddWithoutValidation(name, values.ToString());
      return copy;
    }

    private static bool AllowsHttp3(HttpRequestMessage request) => request.Version.Major >= 3
      || (request.VersionPolicy == HttpVersionPolicy.RequestVersionOrHigher
        && request.RequestUri.Scheme == "https");

    private static bool CanReplay(HttpContent content) => content is MultipartContent parts
      ? parts.All(CanReplay) : content is null or ByteArrayContent or ReadOnlyMemoryContent;

    // Changes the request by the rules of .NET.
    private bool TryRedirect(HttpRequestMessage request, HttpResponseMessage answer) {
      var (status, origin) = ((int)answer.StatusCode, request.RequestUri);
      if (status is not (300 or 301 or 302 or 303 or 307 or 308) || !settings.AllowAutoRedirect)
        return false;
      if (answer.Headers.Location is not Uri place || !Uri.TryCreate(origin, place, out var target))
        return false;
      if (target.Scheme != "https" && target.Scheme != origin.Scheme) return false;
      if (target.Authority != origin.Authority) {
        // The handler would offer such credentials to any host.
        if (settings.Credentials is not (null or CredentialCache)) return false;
        request.Headers.Host = null;
      }
      var (isHead, isPost) = (request.Method == HttpMethod.Head, request.Method == HttpMethod.Post);
      if ((status == 303 && !isHead) || (status < 303 && isPost)) {
        (request.Method, request.Content) = (HttpMethod.Get, null);
        request.Headers.TransferEncodingChunked = null;
      }
      (request.RequestUri, request.Headers.Authorization) = (target, null);
      return true;
    }
  }
}
#endif
