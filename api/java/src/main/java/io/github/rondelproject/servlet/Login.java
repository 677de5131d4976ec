package io.github.rondelproject.servlet;

import java.io.Serializable;
import java.security.Principal;
import java.util.Collection;
import java.util.List;
import java.util.function.Function;

/** A login by the container. The containers' own objects can contain the password, so this is stored instead. */
final class Login implements Principal, Serializable {
    /** The attribute that holds it. */
    static final String ATTRIBUTE = LiveSession.HIDDEN + "login";

    private static final long serialVersionUID = 1;

    private final String name;
    private final String[] roles;
    private final String method;
    private final Principal custom;
    private transient volatile Object original;

    /**
     * Describes the container's original object.
     *
     * @param method such as FORM
     * @param custom the principal if it is of the application's own class, or null
     */
    Login(Object original, String name, Collection<String> roles, String method, Principal custom) {
        this.original = original;
        this.name = name;
        this.roles = roles.toArray(String[]::new);
        this.method = method;
        this.custom = custom;
    }

    /** Returns the container's object for the session's login, or null. In another JVM than the first, restore makes one. */
    static Object of(LiveSession session, Function<Login, Object> restore) {
        if (!(session.get(ATTRIBUTE) instanceof Login login)) {
            return null;
        }
        if (login.original == null) {
            login.original = restore.apply(login);
        }
        return login.original;
    }

    @Override
    public String getName() {
        return name;
    }

    List<String> roles() {
        return List.of(roles);
    }

    String method() {
        return method;
    }

    Principal custom() {
        return custom;
    }

    @Override
    public String toString() {
        return name;
    }
}
