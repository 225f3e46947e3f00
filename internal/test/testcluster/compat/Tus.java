import io.tus.java.client.TusClient;
import io.tus.java.client.TusUpload;
import java.io.ByteArrayInputStream;
import java.net.URI;
import java.util.Arrays;
import java.util.Map;
import java.util.Random;

/**
 * The public Java client of the tus protocol, as it is, against a filer: one upload in several requests, which is begun
 * by one client and ended by another.
 *
 * <p>Usage: java -cp 'lib/*' Tus.java FILER_HOST:PORT. An exception says what failed.
 */
public class Tus {
    public static void main(String[] args) throws Exception {
        URI filer = URI.create("http://" + args[0]);
        byte[] data = new byte[9_000_000];
        new Random().nextBytes(data);

        var client = new TusClient();
        client.setUploadCreationURL(filer.resolve("/.tus/java/").toURL());
        var begun = client.createUpload(upload(data));
        begun.setRequestPayloadSize(3_000_000);
        begun.setChunkSize(1_000_000);
        while (begun.getOffset() < 4_000_000) begun.uploadChunk();
        begun.finish();

        var resumed = new TusClient().beginOrResumeUploadFromURL(upload(data), begun.getUploadURL());
        if (resumed.getOffset() != begun.getOffset()) {
            throw new AssertionError("goes on at " + resumed.getOffset() + ", not at " + begun.getOffset());
        }
        while (resumed.uploadChunk() > -1) {}
        resumed.finish();

        try (var stored = filer.resolve("/java/film.bin").toURL().openStream()) {
            if (!Arrays.equals(stored.readAllBytes(), data)) throw new AssertionError("another content is stored");
        }
        System.out.println("ok   tus-java-client");
    }

    static TusUpload upload(byte[] data) {
        var upload = new TusUpload();
        upload.setInputStream(new ByteArrayInputStream(data));
        upload.setSize(data.length);
        upload.setMetadata(Map.of("filename", "film.bin"));
        return upload;
    }
}
