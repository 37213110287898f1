// Spring Vault against a running key service, configured by the properties that docs/how-to/keys/keys-clients.md shows.
//
// Usage: java -cp LIBRARIES SpringClient.java --address URL --ca FILE --tokens COMMAND      hack/clients runs it
// It prints a line for each check, and last `clients: N checks passed, M failed`.

import module java.base;

import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.core.env.MapPropertySource;
import org.springframework.vault.VaultException;
import org.springframework.vault.authentication.LifecycleAwareSessionManager;
import org.springframework.vault.config.EnvironmentVaultConfiguration;
import org.springframework.vault.core.VaultTemplate;
import org.springframework.vault.core.VaultTransitOperations;
import org.springframework.vault.support.Ciphertext;
import org.springframework.vault.support.Hmac;
import org.springframework.vault.support.Plaintext;
import org.springframework.vault.support.Signature;
import org.springframework.vault.support.VaultDecryptionResult;
import org.springframework.vault.support.VaultEncryptionResult;
import org.springframework.vault.support.VaultHmacRequest;
import org.springframework.vault.support.VaultSignRequest;
import org.springframework.vault.support.VaultSignatureVerificationRequest;
import org.springframework.vault.support.VaultToken;
import org.springframework.vault.support.VaultTransitContext;

public final class SpringClient {
  private static final String CIPHER = "payments";
  private static final String SIGNER = "receipts";
  private static final String HMAC_KEY = "tags";
  private static final String RSA_KEY = "tokens";
  private static final String TEXT = "revenue of the quarter: 1 234 567";

  private final Map<String, String> flags = new HashMap<>();
  private int passed;
  private int failed;

  public static void main(String[] arguments) throws Exception {
    var client = new SpringClient();
    for (int i = 0; i + 1 < arguments.length; i += 2) client.flags.put(arguments[i], arguments[i + 1]);
    try {
      client.run();
    } catch (RuntimeException error) {
      error.printStackTrace();
      client.equal("runs to its end", error.toString(), "no exception");
    }
    System.out.printf("clients: %d checks passed, %d failed%n", client.passed, client.failed);
    System.exit(client.failed == 0 ? 0 : 1);
  }

  private void run() throws IOException, InterruptedException, GeneralSecurityException {
    try (var friend = application("friend"); var stranger = application("stranger")) {
      VaultTemplate vault = friend.getBean(VaultTemplate.class);
      VaultTransitOperations transit = vault.opsForTransit();
      var sessions = friend.getBean(LifecycleAwareSessionManager.class);

      String sealed = transit.encrypt(CIPHER, TEXT);
      equal("it logs in, encrypts and decrypts", transit.decrypt(CIPHER, sealed), TEXT);
      equal("it renews its token", sessions.renewToken(), true);
      equal("it reads the service's health", vault.opsForSys().health().isSealed(), false);
      encryption(transit, sealed);
      signatures(transit);
      hmacs(transit);
      rsa(transit);
      refused("an account that the key does not allow cannot decrypt", "permission denied",
          () -> stranger.getBean(VaultTemplate.class).opsForTransit().decrypt(CIPHER, sealed));

      // Spring Vault does not log in again after a 403, so a lost session would lock it out until its next renewal.
      VaultToken token = sessions.getSessionToken();
      restartService();
      equal("it decrypts after a restart of the service", transit.decrypt(CIPHER, sealed), TEXT);
      equal("and renews the same token", sessions.renewToken() && sessions.getSessionToken().getToken().equals(token.getToken()), true);
      sessions.revoke();
      refused("a token that it revoked is denied", "permission denied", () -> withToken(token));
    }
  }

  private void encryption(VaultTransitOperations transit, String sealed) {
    var context = VaultTransitContext.fromContext("invoice 7".getBytes(StandardCharsets.UTF_8));
    Ciphertext bound = transit.encrypt(CIPHER, Plaintext.of(TEXT).with(context));
    equal("the same context decrypts", transit.decrypt(CIPHER, bound).asString(), TEXT);
    refused("no context does not", "400", () -> transit.decrypt(CIPHER, bound.getCiphertext()));
    var nonce = VaultTransitContext.fromNonce(new byte[12]);
    refused("a nonce is refused by name", "nonce", () -> transit.encrypt(CIPHER, Plaintext.of(TEXT).with(nonce)));

    List<Plaintext> texts = Stream.of("one", "two", "three").map(Plaintext::of).toList();
    List<Ciphertext> batch = transit.encrypt(CIPHER, texts).stream().map(VaultEncryptionResult::get).toList();
    equal("a batch keeps its order", transit.decrypt(CIPHER, batch).stream().map(VaultDecryptionResult::getAsString).toList(),
        List.of("one", "two", "three"));

    equal("keys are listed", transit.getKeys().containsAll(List.of(CIPHER, SIGNER)), true);
    int next = transit.getKey(CIPHER).getLatestVersion() + 1;
    transit.rotate(CIPHER);
    equal("a rotation adds a version", transit.getKey(CIPHER).getLatestVersion(), next);
    String rewrapped = transit.rewrap(CIPHER, sealed);
    equal("rewrap moves a ciphertext to it", List.of(rewrapped.split(":")[1], transit.decrypt(CIPHER, rewrapped)), List.of("v" + next, TEXT));
  }

  private void signatures(VaultTransitOperations transit) {
    Signature signature = transit.sign(SIGNER, Plaintext.of(TEXT));
    equal("a signature is verified", transit.verify(SIGNER, Plaintext.of(TEXT), signature), true);
    equal("but not for another text", transit.verify(SIGNER, Plaintext.of("other"), signature), false);
  }

  private void hmacs(VaultTransitOperations transit) {
    Plaintext text = Plaintext.of(TEXT);
    Hmac hmac = transit.getHmac(HMAC_KEY, text);
    equal("an HMAC is verified", transit.verify(HMAC_KEY, VaultSignatureVerificationRequest.create(text, hmac)).isValid(), true);
    equal("but not for another text",
        transit.verify(HMAC_KEY, VaultSignatureVerificationRequest.create(Plaintext.of("other"), hmac)).isValid(), false);
    transit.rotate(HMAC_KEY);
    equal("an HMAC key is described", transit.getKey(HMAC_KEY).getType(), "hmac");
    Hmac old = transit.getHmac(HMAC_KEY, VaultHmacRequest.builder().plaintext(text).algorithm("sha2-512").keyVersion(1).build());
    var request = VaultSignatureVerificationRequest.builder().plaintext(text).hmac(old).hashAlgorithm("sha2-512").build();
    equal("an old version works with sha2-512", old.getHmac().startsWith("vault:v1:") && transit.verify(HMAC_KEY, request).isValid(), true);
  }

  private void rsa(VaultTransitOperations transit) throws GeneralSecurityException {
    Plaintext text = Plaintext.of(TEXT);
    transit.rotate(RSA_KEY);
    equal("an RSA-PSS signature is verified", transit.verify(RSA_KEY, text, transit.sign(RSA_KEY, text)), true);
    Signature pkcs1 = transit.sign(RSA_KEY,
        VaultSignRequest.builder().plaintext(text).hashAlgorithm("sha2-384").signatureAlgorithm("pkcs1v15").build());
    var request = VaultSignatureVerificationRequest.builder().plaintext(text).signature(pkcs1).hashAlgorithm("sha2-384");
    equal("a PKCS#1 v1.5 signature is not PSS", transit.verify(RSA_KEY, request.build()).isValid(), false);
    equal("but is verified as what it is", transit.verify(RSA_KEY, request.signatureAlgorithm("pkcs1v15").build()).isValid(), true);

    var key = transit.getKey(RSA_KEY);
    String pem = (String) ((Map<?, ?>) key.getKeys().get(String.valueOf(key.getLatestVersion()))).get("public_key");
    byte[] der = Base64.getMimeDecoder().decode(pem.replaceAll("-----[A-Z ]+-----", ""));
    var jdk = java.security.Signature.getInstance("SHA384withRSA");
    jdk.initVerify(KeyFactory.getInstance("RSA").generatePublic(new X509EncodedKeySpec(der)));
    jdk.update(text.getPlaintext());
    equal("and by the JDK, with the public key alone", jdk.verify(Base64.getDecoder().decode(pkcs1.getSignature().split(":")[2])), true);
  }

  /** An application in this pod. Its token file ends with a newline, as kubectl prints it. */
  private AnnotationConfigApplicationContext application(String pod) throws IOException, InterruptedException {
    Path file = Files.createTempFile("rempart-jwt", "");
    file.toFile().deleteOnExit();
    if (new ProcessBuilder(flags.get("--tokens"), pod).redirectOutput(file.toFile()).start().waitFor() != 0) {
      throw new IOException("no service account token for " + pod);
    }
    return configure(Map.of("vault.authentication", "KUBERNETES", "vault.kubernetes.role", "any",
        "vault.kubernetes.service-account-token-file", file.toString()));
  }

  private void withToken(VaultToken token) {
    try (var application = configure(Map.of("vault.authentication", "TOKEN", "vault.token", token.getToken()))) {
      application.getBean(VaultTemplate.class).opsForTransit().encrypt(CIPHER, TEXT);
    }
  }

  private AnnotationConfigApplicationContext configure(Map<String, Object> login) {
    var properties = new HashMap<>(login);
    properties.put("vault.uri", flags.get("--address"));
    properties.put("vault.ssl.trust-store", "file:" + flags.get("--ca"));
    properties.put("vault.ssl.trust-store-type", "PEM");
    var application = new AnnotationConfigApplicationContext();
    application.getEnvironment().getPropertySources().addFirst(new MapPropertySource("test", properties));
    application.register(EnvironmentVaultConfiguration.class);
    application.refresh();
    return application;
  }

  /** hack/clients reads this line, and answers when the new process is ready. */
  private static void restartService() throws IOException {
    System.out.println("restart the service");
    if (new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8)).readLine() == null) {
      throw new IOException("nobody restarted the service");
    }
  }

  private void equal(String name, Object seen, Object wanted) {
    if (Objects.equals(seen, wanted)) {
      passed++;
      System.out.println("ok    spring: " + name);
    } else {
      failed++;
      System.out.println("FAIL  spring: " + name + ": " + seen + " instead of " + wanted);
    }
  }

  private void refused(String name, String words, Runnable call) {
    try {
      call.run();
      equal(name, "an answer", words);
    } catch (VaultException error) {
      equal(name, error.getMessage().contains(words) ? words : error.getMessage(), words);
    }
  }
}
