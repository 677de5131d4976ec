package io.github.rondelproject.servlet;

import java.util.Map;

/**
 * Changes a session's attributes in a way that loses nothing when several machines do so at the same time:
 * {@code RondelSession.of(request.getSession()).increment("visits", 1)}.
 */
public final class RondelSession {
    /** The hidden attribute through which each container's session leads here. */
    static final String ATTRIBUTE = LiveSession.HIDDEN + "session";

    private final LiveSession session;

    RondelSession(LiveSession session) {
        this.session = session;
    }

    /**
     * Returns the object for a session.
     *
     * @param httpSession an HttpSession of javax or jakarta
     * @return the object
     * @throws IllegalStateException if Rondel does not keep this session
     */
    public static RondelSession of(Object httpSession) {
        if (Reflection.call(httpSession, "getAttribute", ATTRIBUTE) instanceof RondelSession found) {
            return found;
        }
        throw new IllegalStateException("Rondel does not keep this session");
    }

    /**
     * Adds to a whole number. The attribute is an Integer, or a Long if the sum is too large for one.
     *
     * @param name the attribute, which counts as 0 if it does not exist
     * @param by what to add
     * @return the sum
     */
    public long increment(String name, long by) {
        return ((Number) Json.read(session.apply(name, "incr", Map.of("By", Long.toString(by))).get("Value"))).longValue();
    }

    /**
     * Appends to an ArrayList.
     *
     * @param name the attribute, which counts as an empty list if it does not exist
     * @param value a String, a Boolean, an Integer, a Double, or an ArrayList or a HashMap of these
     */
    public void append(String name, Object value) {
        String json = Json.write(value);
        if (json == null) {
            throw new IllegalArgumentException("JSON cannot represent the value of class " + value.getClass().getName()
                + "; use setAttribute for it");
        }
        session.apply(name, "append", Map.of("Value", json));
    }
}
