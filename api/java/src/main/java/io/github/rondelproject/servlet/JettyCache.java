package io.github.rondelproject.servlet;

import java.util.function.Supplier;
import org.eclipse.jetty.server.Handler;
import org.eclipse.jetty.server.handler.ContextHandler;
import org.eclipse.jetty.session.AbstractSessionManager;
import org.eclipse.jetty.session.DefaultSessionCache;
import org.eclipse.jetty.session.ManagedSession;
import org.eclipse.jetty.session.NullSessionDataStore;

/** Jetty's cache of an application's sessions. */
final class JettyCache extends DefaultSessionCache {
    // Jetty logs a cache's exception with the session's id, and goes on without the session. So it goes around Jetty.
    private static final ThreadLocal<RuntimeException> FAILURE = new ThreadLocal<>();

    private final Object servletContext;
    private Sessions sessions;

    private JettyCache(AbstractSessionManager manager, Object servletContext) {
        super(manager);
        this.servletContext = servletContext;
        setSessionDataStore(new NullSessionDataStore());
    }

    /** Takes a ServletContext. Jetty starts its handlers after the initializers. */
    static void install(Object servletContext) {
        for (Handler handler : ContextHandler.getCurrentContextHandler().getDescendants()) {
            if (handler instanceof AbstractSessionManager manager && handler instanceof Handler.Singleton parent) {
                manager.setSessionCache(new JettyCache(manager, servletContext));
                parent.insertHandler(new JettyHandler());
                return;
            }
        }
        throw new IllegalStateException("Rondel cannot keep the sessions of this application, since Jetty has given it no SessionHandler");
    }

    /** Throws the exception of the cache's last failure in this thread, once. */
    static void throwFailure() {
        RuntimeException failure = FAILURE.get();
        FAILURE.remove();
        if (failure != null) {
            throw failure;
        }
    }

    private static <T> T attempt(Supplier<T> step) {
        try {
            return step.get();
        } catch (RuntimeException e) {
            FAILURE.set(e);
            return null;
        }
    }

    @Override
    protected void doStart() throws Exception {
        sessions = new Sessions(servletContext, live -> new JettySession(this, live));
        super.doStart();
    }

    @Override
    protected void doStop() throws Exception {
        if (sessions != null) {
            sessions.close();
        }
        super.doStop();
    }

    @Override
    public ManagedSession newSession(String id, long time, long timeoutMillis) {
        LiveSession live = sessions.create(id);
        live.setFirstTimeout(timeoutMillis < 0 ? -1 : (int) (timeoutMillis / 1000));
        return (JettySession) live.holder();
    }

    @Override
    public void add(String id, ManagedSession session) throws Exception {
        super.add(id, session);
        ((JettySession) session).live().enter();
    }

    @Override
    protected ManagedSession getAndEnter(String id, boolean enter) throws Exception {
        if (!enter) {
            return super.getAndEnter(id, false);
        }
        LiveSession live = attempt(() -> sessions.find(id));
        if (live == null) {
            return null;
        }
        doComputeIfAbsent(id, key -> ((JettySession) live.holder()).resident());
        ManagedSession session = super.getAndEnter(id, true);
        if (session != null) {
            live.enter();
        }
        return session;
    }

    @Override
    public void release(ManagedSession session) throws Exception {
        super.release(session);
        ((JettySession) session).live().leave();
    }

    /** Jetty renews the sessions of all applications that have this id. */
    @Override
    public ManagedSession renewSessionId(String oldId, String newId, String oldExtendedId, String newExtendedId) throws Exception {
        if (!(doGet(oldId) instanceof JettySession session) || attempt(() -> session.live().rename(newId)) == null) {
            return null;
        }
        super.getAndEnter(oldId, true); // Jetty releases the result
        session.live().enter();
        renewSessionId(session, newId, newExtendedId);
        return session;
    }

    /** Jetty calls this in all its applications when one of them ends a session. */
    @Override
    public ManagedSession delete(String id) throws Exception {
        if (doGet(id) instanceof JettySession session) {
            attempt(session.live()::delete);
        }
        return super.delete(id);
    }
}
