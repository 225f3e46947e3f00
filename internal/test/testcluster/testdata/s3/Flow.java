import java.io.ByteArrayInputStream;
import java.net.URL;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.Executors;
import java.util.stream.IntStream;
import software.amazon.awssdk.core.async.AsyncRequestBody;
import software.amazon.awssdk.core.async.AsyncResponseTransformer;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.Delete;
import software.amazon.awssdk.services.s3.model.NoSuchKeyException;
import software.amazon.awssdk.services.s3.model.ObjectIdentifier;
import software.amazon.awssdk.services.s3.model.S3Exception;
import software.amazon.awssdk.services.s3.model.S3Object;
import software.amazon.awssdk.services.s3.presigner.S3Presigner;
import software.amazon.awssdk.transfer.s3.S3TransferManager;
import software.amazon.awssdk.transfer.s3.model.DownloadRequest;

/** What programs do with the AWS SDK for Java, in its default settings. */
class Flow {
  static final String BUCKET = "java";
  static final S3Client s3 = S3Client.create();

  public static void main(String[] args) throws Exception {
    s3.createBucket(r -> r.bucket(BUCKET));
    objects();
    large();
    locks();
    links();
    List<ObjectIdentifier> all = s3.listObjectsV2(r -> r.bucket(BUCKET)).contents().stream().map(o -> ObjectIdentifier.builder().key(o.key()).build()).toList();
    check(all.size(), s3.deleteObjects(r -> r.bucket(BUCKET).delete(Delete.builder().objects(all).build())).deleted().size());
    s3.deleteBucket(r -> r.bucket(BUCKET));
    System.exit(0); // idle threads would keep it for a while
  }

  static void check(Object want, Object got) {
    if (!want.equals(got)) throw new AssertionError(got + ", not " + want);
  }

  static String read(String key) {
    return s3.getObjectAsBytes(r -> r.bucket(BUCKET).key(key)).asUtf8String();
  }

  static void objects() {
    List<String> keys = List.of("a", "a/", "a/../b", "a//b", "foo+1/x", "foo/x", "ключ и +%20?#&");
    for (String key : keys) {
      s3.putObject(r -> r.bucket(BUCKET).key(key).metadata(Map.of("name", "value")), RequestBody.fromString(key));
      check(key, read(key));
    }
    check(keys, s3.listObjectsV2Paginator(r -> r.bucket(BUCKET).maxKeys(2)).contents().stream().map(S3Object::key).toList());
    try {
      read("none");
      throw new AssertionError("an object that is not there");
    } catch (NoSuchKeyException e) {
      // as it should be
    }
  }

  static void large() {
    byte[] content = new byte[20 << 20];
    new Random().nextBytes(content);
    try (S3TransferManager parts = S3TransferManager.create()) {
      // A stream whose length nobody knows.
      var body = AsyncRequestBody.fromInputStream(r -> r.inputStream(new ByteArrayInputStream(content)).executor(Executors.newCachedThreadPool()));
      parts.upload(r -> r.putObjectRequest(p -> p.bucket(BUCKET).key("large")).requestBody(body)).completionFuture().join();
      var back = parts.download(DownloadRequest.builder().getObjectRequest(r -> r.bucket(BUCKET).key("large"))
          .responseTransformer(AsyncResponseTransformer.toBytes()).build()).completionFuture().join().result();
      check(true, Arrays.equals(content, back.asByteArrayUnsafe()));
    }
  }

  static void locks() {
    long winners = IntStream.range(0, 8).parallel().filter(i -> {
      try {
        s3.putObject(r -> r.bucket(BUCKET).key("lock").ifNoneMatch("*"), RequestBody.fromString("" + i));
        return true;
      } catch (S3Exception e) {
        check("PreconditionFailed", e.awsErrorDetails().errorCode());
        return false;
      }
    }).count();
    check(1L, winners);
  }

  static void links() throws Exception {
    try (S3Presigner signer = S3Presigner.create()) {
      URL put = signer.presignPutObject(r -> r.signatureDuration(Duration.ofHours(1)).putObjectRequest(p -> p.bucket(BUCKET).key("sent"))).url();
      URL get = signer.presignGetObject(r -> r.signatureDuration(Duration.ofHours(1)).getObjectRequest(p -> p.bucket(BUCKET).key("sent"))).url();
      HttpClient http = HttpClient.newHttpClient();
      check(200, http.send(HttpRequest.newBuilder(put.toURI()).PUT(HttpRequest.BodyPublishers.ofString("by a link")).build(), BodyHandlers.ofString()).statusCode());
      check("by a link", http.send(HttpRequest.newBuilder(get.toURI()).build(), BodyHandlers.ofString()).body());
    }
  }
}
