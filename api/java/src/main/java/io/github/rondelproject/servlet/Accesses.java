package io.github.rondelproject.servlet;

import java.util.LinkedHashMap;
import java.util.Map;

/**
 * Remembers when the proxy's sessions were last used in this container. The agents cannot say that: the proxy has
 * recorded the present request there before the container sees it.
 */
final class Accesses {
    private static final int MAX_SESSIONS = 100_000;

    private final Map<String, Long> times = new LinkedHashMap<>(); // the oldest first

    /** Records a use now. Returns the time of the one before, or null if it is not known. */
    synchronized Long record(String id) {
        Long before = times.remove(id);
        times.put(id, System.currentTimeMillis());
        if (times.size() > MAX_SESSIONS) {
            times.remove(times.keySet().iterator().next());
        }
        return before;
    }
}
