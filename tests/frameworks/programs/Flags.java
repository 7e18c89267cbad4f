import dev.openfeature.sdk.FlagEvaluationDetails;
import dev.openfeature.sdk.MutableStructure;
import dev.openfeature.sdk.OpenFeatureAPI;
import dev.openfeature.sdk.Value;
import grapevine.Client;
import grapevine.GrapevineException;
import grapevine.Json;
import grapevine.openfeature.GrapevineProvider;
import java.util.Arrays;
import java.util.List;
import java.util.Scanner;
import java.util.concurrent.CopyOnWriteArrayList;

/** As flags.py. */
public class Flags {
  private static List<Object> evaluate(String kind, String flag) {
    var flags = OpenFeatureAPI.getInstance().getClient();
    FlagEvaluationDetails<?> found =
        switch (kind) {
          case "boolean" -> flags.getBooleanDetails(flag, false);
          case "string" -> flags.getStringDetails(flag, "default");
          case "integer" -> flags.getIntegerDetails(flag, -1);
          case "float" -> flags.getDoubleDetails(flag, -1.0);
          default -> flags.getObjectDetails(flag, new Value(new MutableStructure()));
        };
    Object value = found.getValue();
    if (value instanceof Value structured) value = new MutableStructure().convertValue(structured);
    var code = found.getErrorCode();
    return Arrays.asList(value, found.getReason(), code == null ? null : code.name());
  }

  private static int follow(Client client) {
    try {
      client.followSaved("flags/").close();
      return 0;
    } catch (GrapevineException.Refused refusal) {
      return refusal.status;
    }
  }

  public static void main(String[] arguments) throws Exception {
    var api = OpenFeatureAPI.getInstance();
    var events = new CopyOnWriteArrayList<String>();
    api.onProviderReady(details -> events.add("PROVIDER_READY"));
    api.onProviderStale(details -> events.add("PROVIDER_STALE"));
    api.onProviderError(details -> events.add("PROVIDER_ERROR"));
    api.onProviderConfigurationChanged(
        it ->
            events.add("PROVIDER_CONFIGURATION_CHANGED " + String.join(" ", it.getFlagsChanged())));
    try (var client = new Client()) {
      api.setProviderAndWait(new GrapevineProvider(client, "flags/"));
      for (var input = new Scanner(System.in); input.hasNextLine(); ) {
        String[] words = Json.parse(input.nextLine()).text().split(" ");
        Object answer =
            switch (words[0]) {
              case "events" -> events;
              case "follow" -> follow(client);
              case "why" -> api.getClient().getBooleanDetails(words[1], false).getErrorMessage();
              default -> evaluate(words[0], words[1]);
            };
        System.out.println(new Json(answer));
      }
      api.shutdown();
    }
  }
}
