package io.github.rondelproject.servlet;

import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.util.List;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import java.util.regex.Pattern;

/**
 * Finds the session of one request, saves it, and says in the response if its id has changed. A request can pass the
 * filter several times, for example again for an error page; all passes have the same exchange.
 *
 * <p>Rondel's proxy has one id for all applications of a host. Its session belongs to the web application that creates
 * it. The others have theirs in the container's cookie alone.
 */
final class Exchange {
    private static final String HEADER = "Rondel-Session";
    private static final Pattern ID = Pattern.compile("[A-Za-z0-9_-]{40,100}"); // other cookies can have the same name

    private final Application application;
    private final String proxied; // the id from Rondel's proxy, which restarts its idle time; or null
    private final List<String> cookies;
    private final Long accessed; // when the proxy's id came here before, or null
    private final boolean secure;
    private final Supplier<String> keys; // of the changes; the same if the proxy repeats the request
    private HttpServletResponse response;
    private RondelSession session;
    private boolean searched;
    private String found; // the id of the session that the request came with, or null
    private boolean taken; // the proxy's cookie holds the session of another application
    private RuntimeException failure;

    Exchange(Application application, HttpServletRequest request) {
        this.application = application;
        String id = request.getHeader(HEADER);
        proxied = id != null && ID.matcher(id).matches() ? id : null;
        accessed = proxied == null ? null : application.accesses().record(proxied);
        cookies = application.cookie().values(request);
        secure = request.isSecure() || proxied != null && "https".equals(request.getHeader("X-Forwarded-Proto"));
        String key = Objects.requireNonNullElseGet(request.getHeader("Rondel-Request-Id"), () -> UUID.randomUUID().toString());
        AtomicInteger changes = new AtomicInteger();
        keys = () -> key + "-" + changes.incrementAndGet();
    }

    /** Returns the id that the browser has sent. One of the proxy counts only with a session: it may be a new one. */
    synchronized String requestedId() {
        session(false);
        return found != null || cookies.isEmpty() ? found : cookies.get(0);
    }

    /** Begins a pass through the filter. */
    synchronized void begin(HttpServletResponse response) {
        this.response = response;
        if (session != null) {
            session.open();
        }
    }

    /** Ends a pass through the filter. */
    synchronized void end() {
        commit();
        if (session != null && failure == null) {
            session.close();
        }
    }

    /** Returns the session, or null if there is none and it is not to be created. */
    synchronized RondelSession session(boolean create) {
        if (failure != null && session == null) {
            throw failure; // without waiting for the agents again
        }
        if (!searched) {
            attempt(this::search);
            searched = true;
        }
        if (session != null && session.isValid()) {
            return session;
        }
        if (!create) {
            return null;
        }
        // The proxy issues ids before their sessions exist.
        if (proxied != null && !taken && session == null) {
            attempt(this::claim);
        }
        if (session == null || !session.isValid()) {
            checkNotCommitted();
            attempt(() -> session = RondelSession.create(application, keys, proxied != null));
        }
        announce();
        application.listeners().created(session);
        return session;
    }

    private void search() {
        RondelSession ofProxy = proxied == null ? null : RondelSession.find(application, keys, proxied);
        if (ofProxy != null && accessed != null) {
            ofProxy.wasAccessed(accessed);
        }
        RondelSession chosen = ofProxy == null || ofProxy.isForeign() ? null : ofProxy;
        if (chosen == null || !chosen.isOwn() && !cookies.contains(proxied)) {
            chosen = cookies.stream().filter(id -> ID.matcher(id).matches() && !id.equals(proxied))
                .map(id -> RondelSession.find(application, keys, id))
                .filter(own -> own != null && !own.isForeign() && own.touch()).findFirst().orElse(chosen);
        }
        session = chosen;
        found = chosen == null ? null : chosen.getId();
        taken = ofProxy != null && chosen != ofProxy;
    }

    private void claim() {
        RondelSession claimed = RondelSession.claim(application, keys, proxied);
        taken = claimed != null && claimed.isForeign();
        session = taken ? null : claimed;
    }

    synchronized String changeId() {
        if (session(false) == null) {
            throw new IllegalStateException("the request has no session whose id could change");
        }
        checkNotCommitted();
        attempt(session::changeId);
        announce();
        return session.getId();
    }

    private void checkNotCommitted() {
        if (response.isCommitted()) {
            throw new IllegalStateException("the response has begun, so it cannot contain the id of a new session;"
                + " get the session earlier");
        }
    }

    /** Saves the session and announces its id. Called before the response begins, and at the end of the request. */
    synchronized void commit() {
        if (session == null || failure != null) {
            return;
        }
        attempt(session::save);
        announce();
    }

    /** Puts a new id into the response. That cannot wait: a container may begin the response at any write. */
    synchronized void announce() {
        if (session == null || response.isCommitted()) {
            return;
        }
        String id = session.isValid() ? session.getId() : null;
        // A session that has ended elsewhere may have got a new id there, which the browser has to keep.
        if (id == null && !session.isInvalidated()) {
            return;
        }
        if (proxied != null && !taken && (id == null || !id.equals(proxied) && !id.equals(found))) {
            response.setHeader(HEADER, id == null ? "drop" : id);
            if (id != null) {
                application.accesses().record(id);
            }
        }
        // A client that has kept only the proxy's cookie does not get this one with every response.
        if (id == null || !cookies.contains(id) && !(cookies.isEmpty() && id.equals(found) && session.isOwn())) {
            application.cookie().set(response, id, secure, proxied != null);
        }
    }

    private void attempt(Runnable step) {
        try {
            step.run();
        } catch (RuntimeException e) {
            failure = e;
            throw e;
        }
    }
}
