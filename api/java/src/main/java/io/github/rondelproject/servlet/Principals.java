package io.github.rondelproject.servlet;

import java.nio.charset.StandardCharsets;
import java.security.Principal;
import java.util.List;
import java.util.function.Function;

/** Finds the name of a session's user, by which operators list sessions. */
final class Principals {
    private static final String SPRING = "SPRING_SECURITY_CONTEXT";
    private static final int MAX_LENGTH = 256; // so many characters fit the API's 1,024 bytes

    /** The attributes that can name the user. The first one that does counts. */
    static final List<String> ATTRIBUTES = List.of("_principal", SPRING, Login.ATTRIBUTE);

    private Principals() { }

    /** Returns the name, or "" if nobody is logged in. */
    static String of(Function<String, Object> attributes) {
        for (String attribute : ATTRIBUTES) {
            Object value = attributes.apply(attribute);
            if (value != null && attribute.equals(SPRING)) {
                value = Reflection.call(value, "getAuthentication");
            }
            if (value != null) {
                String name = String.valueOf(value instanceof Principal principal ? principal.getName() : value);
                String start = name.substring(0, Math.min(name.length(), MAX_LENGTH));
                return new String(start.getBytes(StandardCharsets.UTF_8), StandardCharsets.UTF_8); // without half a surrogate pair
            }
        }
        return "";
    }
}
