package shop;

import java.util.stream.Collectors;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.cloud.client.discovery.DiscoveryClient;
import org.springframework.core.env.Environment;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;

/** Shows what Spring Cloud Consul has found. Spring itself registers the application. */
@SpringBootApplication
@RestController
public class Shop {
  private final DiscoveryClient discovery;
  private final Environment environment;

  Shop(DiscoveryClient discovery, Environment environment) {
    this.discovery = discovery;
    this.environment = environment;
  }

  @GetMapping("/greeting")
  String greeting() {
    return environment.getProperty("greeting", "none");
  }

  @GetMapping("/stock")
  String stock() {
    return discovery.getInstances("stock").stream()
        .map(instance -> instance.getUri().toString())
        .collect(Collectors.joining(" "));
  }

  public static void main(String[] arguments) {
    SpringApplication.run(Shop.class, arguments);
  }
}
