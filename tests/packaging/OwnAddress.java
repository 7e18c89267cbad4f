import com.hazelcast.config.Config;
import com.hazelcast.core.Hazelcast;
import java.net.InetAddress;

/** Prints the address of the host's own name, and the address that Hazelcast announces. */
class OwnAddress {
  public static void main(String[] arguments) throws Exception {
    System.out.println(InetAddress.getLocalHost().getHostAddress());
    System.setProperty("hazelcast.logging.type", "none");
    Config config = new Config().setProperty("hazelcast.phone.home.enabled", "false");
    // The member looks for no cloud and no other members. Its choice of an address is the default.
    config.getNetworkConfig().getJoin().getAutoDetectionConfig().setEnabled(false);
    var member = Hazelcast.newHazelcastInstance(config).getCluster().getLocalMember();
    System.out.println(member.getAddress().getHost());
    Runtime.getRuntime().halt(0);
  }
}
