package io.github.rondelproject.servlet;

import io.undertow.server.HttpServerExchange;
import io.undertow.server.session.Session;
import io.undertow.server.session.SessionConfig;
import io.undertow.server.session.SessionListener;
import io.undertow.server.session.SessionListeners;
import io.undertow.server.session.SessionManager;
import io.undertow.server.session.SessionManagerStatistics;
import io.undertow.servlet.api.DeploymentInfo;
import io.undertow.util.AttachmentKey;
import java.util.Objects;
import java.util.Set;

/** Undertow's manager of an application's sessions. */
final class UndertowManager implements SessionManager {
    private final AttachmentKey<UndertowSession> created = AttachmentKey.create(UndertowSession.class);
    private final SessionListeners listeners = new SessionListeners();
    private final DeploymentInfo deployment;
    private final Object servletContext;
    private volatile Sessions sessions;
    private volatile int timeout;

    UndertowManager(DeploymentInfo deployment, Object servletContext) {
        this.deployment = deployment;
        this.servletContext = servletContext;
    }

    SessionListeners listeners() {
        return listeners;
    }

    Object servletContext() {
        return servletContext;
    }

    String newId() {
        return deployment.getSessionIdGenerator().createSessionId();
    }

    @Override
    public void start() {
        sessions = new Sessions(servletContext, live -> new UndertowSession(this, live));
    }

    @Override
    public void stop() {
        if (sessions != null) {
            sessions.close();
        }
    }

    /** The config has an id only if another application has a session with it: Undertow has removed any other. */
    @Override
    public Session createSession(HttpServerExchange exchange, SessionConfig config) {
        LiveSession live = sessions.create(Objects.requireNonNullElseGet(config.findSessionId(exchange), this::newId));
        live.setFirstTimeout(timeout);
        UndertowSession session = enter(live, exchange, config);
        config.setSessionId(exchange, live.id());
        exchange.putAttachment(created, session);
        listeners.sessionCreated(session, exchange);
        return session;
    }

    @Override
    public Session getSession(HttpServerExchange exchange, SessionConfig config) {
        UndertowSession own = exchange.getAttachment(created);
        if (own != null && !own.isInvalid()) {
            return own;
        }
        String id = config.findSessionId(exchange);
        LiveSession live = id == null ? null : UndertowVisit.of(exchange).visit().find(sessions, id);
        return live == null ? null : enter(live, exchange, config);
    }

    private static UndertowSession enter(LiveSession live, HttpServerExchange exchange, SessionConfig config) {
        UndertowVisit.of(exchange).enter(live);
        UndertowSession session = (UndertowSession) live.holder();
        session.useCookie(config);
        return session;
    }

    @Override
    public Session getSession(String id) {
        LiveSession live = id == null || sessions == null ? null : sessions.live(id);
        return live == null ? null : (Session) live.holder();
    }

    @Override
    public String getDeploymentName() {
        return deployment.getDeploymentName();
    }

    @Override
    public void registerSessionListener(SessionListener listener) {
        listeners.addSessionListener(listener);
    }

    @Override
    public void removeSessionListener(SessionListener listener) {
        listeners.removeSessionListener(listener);
    }

    @Override
    public void setDefaultSessionTimeout(int seconds) {
        timeout = seconds;
    }

    /** Returns the sessions that end with this JVM. */
    @Override
    public Set<String> getTransientSessions() {
        return Set.of();
    }

    @Override
    public Set<String> getActiveSessions() {
        return sessions.ids();
    }

    @Override
    public Set<String> getAllSessions() {
        return sessions.ids();
    }

    /** Returns null, which tells Undertow that there are none. */
    @Override
    public SessionManagerStatistics getStatistics() {
        return null;
    }
}
