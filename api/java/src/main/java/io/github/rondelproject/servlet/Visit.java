package io.github.rondelproject.servlet;

import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.regex.Pattern;

/** What the library remembers about one request. */
final class Visit {
    /** The header with which the proxy marks all tries of one request. The agents verify it. */
    static final String HEADER = "Rondel-Request-Key";
    /** The visit of the request that this thread serves, if the container has told us. */
    static final ThreadLocal<Visit> CURRENT = new ThreadLocal<>();

    private static final Pattern KEY = Pattern.compile("[0-9a-f]{32}");

    private final String key;
    private final AtomicInteger changes = new AtomicInteger();
    private final Set<Map.Entry<Sessions, String>> checked = ConcurrentHashMap.newKeySet();
    private final Set<Attributes.Entry> used = ConcurrentHashMap.newKeySet();
    private volatile RuntimeException failure; // of a look-up
    private volatile boolean hasFailedToSave;

    /** Takes the value of the header, or null. */
    Visit(String key) {
        this.key = key != null && KEY.matcher(key).matches() ? key : null;
    }

    /** Returns the key for the request's next change, or null. */
    String nextKey() {
        return key == null ? null : key + "-" + changes.incrementAndGet();
    }

    /** Finds a session. Containers look for it many times in one request, but the agents are asked only once. */
    LiveSession find(Sessions sessions, String id) {
        if (failure != null) {
            throw failure;
        }
        try {
            return checked.add(Map.entry(sessions, id)) ? sessions.find(id) : sessions.live(id);
        } catch (RuntimeException e) {
            failure = e;
            throw e;
        }
    }

    /** Saves the request's session, which may be null. After a failure it does nothing, so that an error page can be sent. */
    void save(LiveSession session, boolean isLast) {
        if (session != null && !hasFailedToSave) {
            hasFailedToSave = true;
            session.save(this, isLast);
            if (used.stream().anyMatch(Attributes.Entry::isUndone)) {
                throw Store.failure("a parallel request has failed to save the session, and has undone a value that this one uses");
            }
            hasFailedToSave = false;
        }
    }

    /** Notes that the current request has assigned a value, or may change it. */
    static void uses(Attributes.Entry entry) {
        if (CURRENT.get() != null) {
            CURRENT.get().used.add(entry);
        }
    }

    /** Notes that an earlier try of the request has saved its changes, so it does not miss them. */
    void hasSavedBefore() {
        used.clear();
    }

    boolean hasFailed() {
        return failure != null;
    }
}
