package io.github.rondelproject.servlet;

import jakarta.servlet.ServletContext;

/** What all sessions of a web application share. */
final class Application implements AutoCloseable {
    private final ServletContext context;
    private final Agents agents;
    private final Values values;
    private final Listeners listeners;
    private final Expiry expiry;
    private final SessionCookie cookie;
    private final Accesses accesses = new Accesses();

    Application(ServletContext context) {
        this.context = context;
        agents = new Agents(addresses(context));
        values = new Values(context);
        listeners = new Listeners(context);
        expiry = new Expiry(this);
        cookie = new SessionCookie(context);
    }

    ServletContext context() {
        return context;
    }

    SessionCookie cookie() {
        return cookie;
    }

    Accesses accesses() {
        return accesses;
    }

    Agents agents() {
        return agents;
    }

    Values values() {
        return values;
    }

    Listeners listeners() {
        return listeners;
    }

    Expiry expiry() {
        return expiry;
    }

    private static String addresses(ServletContext context) {
        String addresses = context.getInitParameter("rondel.addresses");
        if (addresses == null) {
            addresses = System.getenv("RONDEL_HTTP_ADDR");
        }
        return addresses == null || addresses.isBlank() ? "127.0.0.1:8700" : addresses.trim();
    }

    @Override
    public void close() {
        expiry.close();
        agents.close();
    }
}
