// The handler that turns the server of the README into the program shop-dotnet.
using Grapevine;

internal sealed class Orders(GrapevineClient client) {
  private readonly HttpClient http = new(new GrapevineHandler(client));

  public async Task Handle(HttpContext context) {
    var order = await new StreamReader(context.Request.Body).ReadToEndAsync();
    await Task.Delay(int.Parse(Environment.GetEnvironmentVariable("DELAY_MS")));
    using var answer = await http.PostAsync("http://stock/", new StringContent(order));
    context.Response.StatusCode = (int)answer.StatusCode;
    await answer.Content.CopyToAsync(context.Response.Body);
  }
}
