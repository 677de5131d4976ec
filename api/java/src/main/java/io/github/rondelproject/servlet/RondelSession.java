package io.github.rondelproject.servlet;

import jakarta.servlet.ServletContext;
import jakarta.servlet.http.HttpSession;
import jakarta.servlet.http.HttpSessionActivationListener;
import jakarta.servlet.http.HttpSessionBindingListener;
import jakarta.servlet.http.HttpSessionEvent;
import java.io.Serializable;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.Enumeration;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.UUID;
import java.util.function.Supplier;

/**
 * A session that Rondel keeps. Each request has its own copy, and changes are sent before the response begins and at
 * the end of the request. After that, each call asks the agent, so an application can keep the object and use it later.
 *
 * <p>{@link #increment} and {@link #append} are for changes that several requests make at the same time:
 * {@code ((RondelSession) request.getSession()).increment("visits", 1)}.
 */
public final class RondelSession implements HttpSession {
    private static final long MARGIN = 10_000;
    private static final int UNLIMITED = 10 * 365 * 24 * 3600;
    private static final String GROUP = "java:";

    private final Application application;
    private final Supplier<String> keys;
    private final Map<String, Attribute> attributes = new TreeMap<>();
    private String id;
    private String group; // names the application that has created the session
    private volatile boolean valid = true;
    private volatile boolean open = true; // the request is not over
    private boolean fresh; // this request has created the session
    private volatile boolean invalidated; // by this request, and not elsewhere
    private volatile boolean hasBindings; // a value wants to know when it leaves the session
    private long created;
    private long accessed;
    private long expires; // when the agent ends the session
    private long maxAge; // seconds
    private long ttl; // how many seconds without use the session lives
    private boolean ttlChanged;

    private static final class Attribute {
        private String json; // as the agent has it; null: it has none
        private Object value; // null: removed, or not decoded yet
        private boolean decoded;
    }

    /** The keys are for the session's changes. */
    private RondelSession(Application application, Supplier<String> keys, String id) {
        this.application = application;
        this.keys = keys;
        this.id = id;
    }

    /** Returns the session with this id, or null if there is none. */
    static RondelSession find(Application application, Supplier<String> keys, String id) {
        RondelSession session = new RondelSession(application, keys, id);
        return session.fetch(false) ? session : null;
    }

    /** Creates a session with a new id. Containers know no maximum age, so it has one only behind the proxy. */
    static RondelSession create(Application application, Supplier<String> keys, boolean proxied) {
        Map<String, String> body = properties(application);
        if (!proxied) {
            body.put("MaxAge", Json.write(UNLIMITED + "s"));
        }
        // A key that a visitor could know would give them this session.
        Agents.Response response = application.agents().send("POST", "", Json.object(body), UUID.randomUUID().toString());
        RondelSession session = new RondelSession(application, keys, response.text("ID"));
        session.read(response);
        session.fresh = true;
        return session;
    }

    /**
     * Creates the session of an id that the proxy has issued, or returns null if the agent does not. The result is
     * foreign if another application was faster.
     */
    static RondelSession claim(Application application, Supplier<String> keys, String id) {
        Agents.Response response = application.agents().send("PATCH", "/" + id, Json.object(properties(application)), null);
        RondelSession session = response.status() < 300 ? find(application, keys, id) : null;
        if (session != null) {
            session.fresh = true;
        }
        return session;
    }

    private static Map<String, String> properties(Application application) {
        return new TreeMap<>(Map.of("Group", Json.write(GROUP + application.cookie().scope()),
            "TTL", Json.write(lifetime(application.context().getSessionTimeout() * 60L) + "s")));
    }

    /** Reports whether this web application has created the session. */
    boolean isOwn() {
        return group.equals(GROUP + application.cookie().scope());
    }

    /** Reports whether another web application has created the session. Those of other languages are shared. */
    boolean isForeign() {
        return group.startsWith(GROUP) && !isOwn();
    }

    void wasAccessed(long time) {
        accessed = Math.max(time, created);
    }

    /** Restarts the idle time, and reports whether the session exists. The time of the last access stays as it was read. */
    boolean touch() {
        expires = Math.min(System.currentTimeMillis() + ttl * 1000, created + maxAge * 1000);
        return !application.agents().send("POST", "/" + id + "/touch", null, null).isMissing();
    }

    /** Returns how long the agent keeps a session that may be unused for so many seconds; zero or less: for any time. */
    private static long lifetime(long seconds) {
        return seconds > 0 ? Math.min(seconds, UNLIMITED) : UNLIMITED;
    }

    /** Returns when the listeners are called for the end of the session: shortly before the agent deletes its contents. */
    long end() {
        long margin = Math.min(MARGIN, ttl * 100);
        return expires - margin;
    }

    private boolean fetch(boolean touch) {
        Agents.Response response = send("GET", touch ? "?touch" : "", null);
        if (response.isMissing()) {
            return false;
        }
        read(response);
        return true;
    }

    private void read(Agents.Response response) {
        fresh = false;
        group = response.text("Group");
        created = Instant.parse(response.text("Created")).toEpochMilli();
        accessed = Instant.parse(response.text("Accessed")).toEpochMilli();
        expires = Instant.parse(response.text("Expires")).toEpochMilli();
        ttl = seconds(response.text("TTL"));
        maxAge = seconds(response.text("MaxAge"));
        ttlChanged = false;
        attributes.clear();
        Json.fields(response.fields().get("Attributes")).forEach((name, json) -> {
            if (!json.equals("null")) {
                attributes.put(name, new Attribute());
                attributes.get(name).json = json;
            }
        });
    }

    private static long seconds(String duration) {
        return duration.endsWith("ms") ? 1 : Duration.parse("PT" + duration.toUpperCase(Locale.ROOT)).toSeconds();
    }

    private Agents.Response send(String method, String path, Map<String, String> body) {
        return application.agents().send(method, "/" + id + path, body == null ? null : Json.object(body),
            method.equals("GET") ? null : keys.get());
    }

    /** Throws an exception if the session has ended. */
    private synchronized void check() {
        if (valid && !open) {
            valid = fetch(true);
        }
        if (!valid) {
            throw new IllegalStateException("the session has ended");
        }
    }

    /** Sends what has changed. */
    synchronized void save() {
        if (!valid) {
            return;
        }
        Map<String, String> changes = changes();
        if (changes.isEmpty() && !ttlChanged) {
            return;
        }
        Map<String, String> body = new LinkedHashMap<>();
        if (ttlChanged) {
            body.put("TTL", "\"" + ttl + "s\"");
        }
        body.put("Attributes", Json.object(changes));
        long sent = System.currentTimeMillis(); // the agent's time begins later
        if (send("PATCH", "", body).isMissing()) {
            valid = false; // another request has ended it
            return;
        }
        if (ttlChanged) {
            expires = sent + ttl * 1000;
            ttlChanged = false;
        }
        changes.forEach((name, json) -> {
            Attribute attribute = attributes.get(name);
            if (attribute != null && attribute.value == null) {
                attributes.remove(name);
            } else if (attribute != null) {
                attribute.json = json;
            }
        });
    }

    /** Returns the attributes that differ from what the agent has, as JSON; "null" removes one. */
    private Map<String, String> changes() {
        Map<String, String> changes = new TreeMap<>();
        attributes.forEach((name, attribute) -> {
            if (!attribute.decoded) {
                return;
            }
            if (attribute.value == null) {
                if (attribute.json != null) {
                    changes.put(name, "null");
                }
                return;
            }
            HttpSessionActivationListener listener = attribute.value instanceof HttpSessionActivationListener l ? l : null;
            if (listener != null) {
                listener.sessionWillPassivate(new HttpSessionEvent(this));
            }
            String json = application.values().encode(name, attribute.value);
            if (listener != null) {
                listener.sessionDidActivate(new HttpSessionEvent(this));
            }
            // The same value can have another text: from another language, or if it was serialized only once.
            if (!json.equals(attribute.json) && (attribute.json == null || !json.equals(recode(name, attribute.json)))) {
                changes.put(name, json);
            }
        });
        return changes;
    }

    private String recode(String name, String json) {
        Object value = application.values().decode(name, json);
        return value == null ? null : application.values().encode(name, value);
    }

    boolean isValid() {
        return valid;
    }

    boolean isInvalidated() {
        return invalidated;
    }

    /** Continues the request, which sends the changes at its end. */
    void open() {
        open = true;
    }

    /** Ends the request. */
    void close() {
        open = false;
        if (valid && (hasBindings || application.listeners().hasEndListener())) {
            application.expiry().watch(this);
        }
    }

    /** Gives the session a new id, so that nobody who knows the old one has it after a log-in. */
    String changeId() {
        String old = getId();
        synchronized (this) {
            check();
            id = request("/rotate", Map.of()).text("ID");
        }
        application.listeners().idChanged(this, old);
        return id;
    }

    /**
     * Adds to a whole number, also if other requests do so at the same time. Returns the sum. An attribute that does
     * not exist counts as 0. The attribute is an Integer, or a Long if the sum is too large for one.
     */
    public long increment(String name, long by) {
        String sum = change(name, "incr", Map.of("By", Long.toString(by))).fields().get("Value");
        replace(name, sum);
        return ((Number) Json.read(sum)).longValue();
    }

    /**
     * Appends to an ArrayList, also if other requests do so at the same time. An attribute that does not exist counts
     * as an empty list. The value must be one that JSON has: a String, a Boolean, an Integer, a Double, or an ArrayList
     * or a HashMap of these.
     */
    public void append(String name, Object value) {
        String json = Json.write(value);
        if (json == null) {
            throw new IllegalArgumentException("JSON cannot represent the value of class " + value.getClass().getName()
                + "; use setAttribute for it");
        }
        change(name, "append", Map.of("Value", json));
        String list;
        synchronized (this) {
            list = attributes.containsKey(name) ? attributes.get(name).json : "[]";
        }
        String elements = list.substring(0, list.lastIndexOf(']')).stripTrailing();
        replace(name, elements + (elements.endsWith("[") ? "" : ",") + json + "]");
    }

    private synchronized Agents.Response change(String name, String operation, Map<String, String> body) {
        check();
        save(); // the agent needs the value that this request has set
        String path = "/attributes/" + URLEncoder.encode(name, StandardCharsets.UTF_8).replace("+", "%20") + "/" + operation;
        return request(path, body);
    }

    /** Sends a request, and throws an exception if the session has ended. */
    private Agents.Response request(String path, Map<String, String> body) {
        Agents.Response response = send("POST", path, body);
        if (response.isMissing()) {
            valid = false;
            check();
        }
        return response;
    }

    private void replace(String name, String json) {
        Attribute attribute = new Attribute();
        attribute.json = json;
        Object old = value(name);
        synchronized (this) {
            attributes.put(name, attribute);
        }
        application.listeners().changed(this, name, old, value(name));
    }

    private synchronized Object value(String name) {
        Attribute attribute = attributes.get(name);
        if (attribute == null) {
            return null;
        }
        if (!attribute.decoded) {
            attribute.value = application.values().decode(name, attribute.json);
            attribute.decoded = attribute.value != null; // what cannot be read stays as it is
            hasBindings |= attribute.value instanceof HttpSessionBindingListener;
            if (attribute.value instanceof HttpSessionActivationListener listener) {
                listener.sessionDidActivate(new HttpSessionEvent(this));
            }
        }
        return attribute.value;
    }

    @Override
    public Object getAttribute(String name) {
        check();
        return value(name);
    }

    @Override
    public synchronized Enumeration<String> getAttributeNames() {
        check();
        return Collections.enumeration(attributes.entrySet().stream()
            .filter(entry -> !entry.getValue().decoded || entry.getValue().value != null).map(Map.Entry::getKey).toList());
    }

    @Override
    public void setAttribute(String name, Object value) {
        Objects.requireNonNull(name, "the name of a session attribute is null");
        if (value != null && !(value instanceof Serializable)) {
            throw new IllegalArgumentException("session attribute " + name + ": other machines need it too, so "
                + value.getClass().getName() + " has to implement Serializable");
        }
        check();
        Object old = value(name);
        if (value != old && value instanceof HttpSessionBindingListener listener) {
            hasBindings = true;
            application.listeners().bound(this, name, listener);
        }
        synchronized (this) {
            if (value == null && !attributes.containsKey(name)) {
                return;
            }
            Attribute attribute = attributes.computeIfAbsent(name, key -> new Attribute());
            attribute.value = value;
            attribute.decoded = true;
        }
        application.listeners().changed(this, name, old, value);
        if (!open) {
            save();
        }
    }

    @Override
    public void removeAttribute(String name) {
        setAttribute(name, null);
    }

    @Override
    public void invalidate() {
        check();
        if (invalidated) { // by a listener that gets the event
            return;
        }
        if (send("DELETE", "", null).isMissing()) {
            valid = false; // it has ended elsewhere, and the listeners were called there
            return;
        }
        invalidated = true;
        open = true; // the listeners see the session as it was
        application.listeners().destroyed(this);
        for (String name : Collections.list(getAttributeNames())) {
            removeAttribute(name);
        }
        valid = false;
    }

    @Override
    public synchronized String getId() {
        return id;
    }

    @Override
    public boolean isNew() {
        check();
        return fresh;
    }

    @Override
    public long getCreationTime() {
        check();
        return created;
    }

    @Override
    public long getLastAccessedTime() {
        check();
        return accessed;
    }

    @Override
    public int getMaxInactiveInterval() {
        return ttl >= UNLIMITED ? -1 : (int) ttl;
    }

    @Override
    public synchronized void setMaxInactiveInterval(int seconds) {
        ttlChanged |= lifetime(seconds) != ttl;
        ttl = lifetime(seconds);
        if (!open) {
            save();
        }
    }

    @Override
    public ServletContext getServletContext() {
        return application.context();
    }
}
