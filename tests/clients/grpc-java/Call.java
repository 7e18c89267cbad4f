import io.grpc.CallOptions;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.ManagedChannel;
import io.grpc.MethodDescriptor;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.StreamObserver;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.TimeUnit;

/** Does what ../grpc-python/call.py does. */
public final class Call {
  /** Stands in for generated messages. */
  private static final class Text implements MethodDescriptor.Marshaller<String> {
    @Override
    public InputStream stream(String text) {
      return new ByteArrayInputStream(text.getBytes(StandardCharsets.UTF_8));
    }

    @Override
    public String parse(InputStream bytes) {
      try {
        return new String(bytes.readAllBytes(), StandardCharsets.UTF_8);
      } catch (IOException failure) {
        throw new UncheckedIOException(failure);
      }
    }
  }

  private record Report(long number, long startMs) implements StreamObserver<String> {
    @Override
    public void onNext(String answer) {
      System.out.println(number + " " + startMs + " " + answer);
    }

    @Override
    public void onError(Throwable failure) {
      onNext("!" + failure.toString().replace('\n', ' '));
    }

    @Override
    public void onCompleted() {}
  }

  public static void main(String[] arguments) throws InterruptedException {
    ManagedChannel channel =
        Grpc.newChannelBuilder(arguments[0], InsecureChannelCredentials.create()).build();
    MethodDescriptor<String, String> who =
        MethodDescriptor.newBuilder(new Text(), new Text())
            .setType(MethodDescriptor.MethodType.UNARY)
            .setFullMethodName("test.Web/Who")
            .build();
    for (long number = 0; ; number++) {
      CallOptions options = CallOptions.DEFAULT.withDeadlineAfter(1, TimeUnit.MINUTES);
      Report report = new Report(number, System.currentTimeMillis());
      ClientCalls.asyncUnaryCall(channel.newCall(who, options), "", report);
      Thread.sleep(20 - System.currentTimeMillis() % 20);
    }
  }
}
