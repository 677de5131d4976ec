package io.github.rondelproject.servlet;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.ObjectInputFilter;
import java.io.ObjectInputStream;
import java.io.ObjectOutputStream;
import java.io.ObjectStreamClass;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;

/**
 * Converts the values of session attributes to JSON and back. What JSON cannot represent exactly is serialized, and
 * sent in the form that the agent has for binary attributes.
 */
final class Values {
    private static final String SERIALIZED = "application/x-java-serialized-object";
    private static final String BYTES = "application/octet-stream";
    /** What logins by the containers need, whatever rondel.classes says. */
    private static final String LOGIN_CLASSES = Login.class.getName() + ";org.apache.catalina.authenticator.SavedRequest;"
        + "org.apache.tomcat.util.buf.*;javax.servlet.http.Cookie;jakarta.servlet.http.Cookie;org.eclipse.jetty.http.*;"
        + "io.undertow.servlet.util.SavedRequest;io.undertow.util.HttpString;";

    private final ClassLoader classes;
    private final ObjectInputFilter filter;

    Values(Settings settings) {
        classes = settings.loader();
        String pattern = settings.classes();
        ObjectInputFilter allowed = pattern == null ? Values::check : parse(pattern);
        filter = info -> {
            ObjectInputFilter.Status status = allowed.checkInput(info);
            if (status == ObjectInputFilter.Status.REJECTED) {
                throw new IllegalArgumentException("rondel.classes does not allow " + info.serialClass()); // the cause in the log
            }
            return status;
        };
    }

    private static ObjectInputFilter parse(String pattern) {
        String problem = "rondel.classes is \"" + pattern + "\"; write patterns with semicolons between them, as in com.example.**;java.base/*;!*";
        if (pattern.contains(",")) { // Java would take all of it for the name of one class
            throw new IllegalArgumentException(problem);
        }
        try {
            return ObjectInputFilter.Config.createFilter(LOGIN_CLASSES + pattern);
        } catch (IllegalArgumentException e) {
            throw new IllegalArgumentException(problem, e);
        }
    }

    /**
     * Allows the application's classes and the basic ones of Java. Most attacks by deserialization need others of
     * Java, such as compilers, directories and remote objects.
     */
    private static ObjectInputFilter.Status check(ObjectInputFilter.FilterInfo info) {
        Class<?> type = info.serialClass();
        while (type != null && type.isArray()) {
            type = type.getComponentType();
        }
        if (type == null) {
            return ObjectInputFilter.Status.UNDECIDED;
        }
        String module = type.getModule().getName();
        return module == null || module.equals("java.base") || module.equals("java.sql")
            ? ObjectInputFilter.Status.ALLOWED
            : ObjectInputFilter.Status.REJECTED;
    }

    String encode(String name, Object value) {
        String json = Json.write(value);
        if (json != null && !isBinary(json)) {
            return json;
        }
        if (value instanceof byte[] bytes) {
            return binary(bytes, BYTES);
        }
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (ObjectOutputStream out = new ObjectOutputStream(bytes)) {
            out.writeObject(value);
        } catch (IOException e) {
            throw new IllegalStateException("session attribute " + name + " cannot be serialized: " + e
                + "; let its class implement Serializable, or mark the field as transient", e);
        }
        return binary(bytes.toByteArray(), SERIALIZED);
    }

    /** Returns null if this version of the application cannot read the value. */
    Object decode(String name, String json) {
        if (!isBinary(json)) {
            return Json.read(json);
        }
        Map<?, ?> fields = (Map<?, ?>) Json.read(json);
        byte[] bytes = Base64.getDecoder().decode((String) fields.get("Base64"));
        if (!fields.get("ContentType").equals(SERIALIZED)) {
            return bytes;
        }
        try (ObjectInputStream in = new ApplicationInput(bytes)) {
            in.setObjectInputFilter(filter);
            return in.readObject();
        } catch (IOException | ClassNotFoundException | RuntimeException e) {
            // An error would lock the user out until the session ends, for example after a class was changed.
            Sessions.LOG.log(System.Logger.Level.WARNING, "session attribute " + name + " cannot be read, so the application does not"
                + " find it: " + (e.getCause() == null ? e : e.getCause()), e);
            return null;
        }
    }

    /** Tells an HttpSessionActivationListener that it has arrived in this JVM. */
    static void activate(Object value, Supplier<Object> httpSession) {
        for (String api : List.of("jakarta", "javax")) {
            Class<?> listener = Reflection.supertype(value.getClass(), api + ".servlet.http.HttpSessionActivationListener");
            if (listener == null) {
                continue;
            }
            try {
                Class<?> event = Class.forName(api + ".servlet.http.HttpSessionEvent", true, listener.getClassLoader());
                listener.getMethod("sessionDidActivate", event).invoke(value, event.getConstructors()[0].newInstance(httpSession.get()));
            } catch (ReflectiveOperationException e) {
                Sessions.LOG.log(System.Logger.Level.WARNING, "sessionDidActivate has failed", e);
            }
        }
    }

    private static String binary(byte[] bytes, String type) {
        return "{\"Base64\":\"" + Base64.getEncoder().encodeToString(bytes) + "\",\"ContentType\":\"" + type + "\"}";
    }

    /** Reports whether the agent takes this JSON for a binary attribute: an object with exactly these two fields. */
    private static boolean isBinary(String json) {
        return json.startsWith("{") && json.contains("\"Base64\"")
            && Json.fields(json).keySet().equals(Set.of("Base64", "ContentType"));
    }

    /** Finds the classes of the web application. */
    private final class ApplicationInput extends ObjectInputStream {
        ApplicationInput(byte[] bytes) throws IOException {
            super(new ByteArrayInputStream(bytes));
        }

        @Override
        protected Class<?> resolveClass(ObjectStreamClass description) throws IOException, ClassNotFoundException {
            try {
                return Class.forName(description.getName(), false, classes);
            } catch (ClassNotFoundException e) {
                return super.resolveClass(description); // int and the like
            }
        }
    }
}
