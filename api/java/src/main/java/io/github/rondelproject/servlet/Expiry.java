package io.github.rondelproject.servlet;

import java.io.UncheckedIOException;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;

/**
 * Ends sessions that nobody uses any more shortly before Rondel does it, so that the application's listeners are called.
 * Every container that has used a session tries that, and the one that succeeds calls its listeners.
 */
final class Expiry implements AutoCloseable {
    private static final System.Logger LOG = System.getLogger(Expiry.class.getName());
    private static final long RETRY = 10_000;

    private final Application application;
    private final Set<String> watched = ConcurrentHashMap.newKeySet();
    private final ScheduledThreadPoolExecutor thread;

    Expiry(Application application) {
        this.application = application;
        thread = new ScheduledThreadPoolExecutor(1, task -> {
            Thread created = new Thread(task, "rondel-expiry");
            created.setDaemon(true);
            created.setContextClassLoader(application.context().getClassLoader());
            return created;
        });
    }

    /** Ends the session if it is not used until then. */
    void watch(RondelSession session) {
        if (watched.add(session.getId())) { // otherwise its check finds out that it was used again
            schedule(session.getId(), session.end() - System.currentTimeMillis());
        }
    }

    private void schedule(String id, long delay) {
        try {
            thread.schedule(() -> check(id), delay, TimeUnit.MILLISECONDS);
        } catch (RejectedExecutionException e) {
            LOG.log(System.Logger.Level.DEBUG, "the application stops", e);
        }
    }

    private void check(String id) {
        try {
            RondelSession session = RondelSession.find(application, () -> UUID.randomUUID().toString(), id);
            watched.remove(id);
            if (session != null && session.end() > System.currentTimeMillis()) {
                watch(session);
            } else if (session != null) {
                session.invalidate();
            }
        } catch (UncheckedIOException e) {
            LOG.log(System.Logger.Level.DEBUG, "cannot see whether a session is used", e);
            schedule(id, RETRY);
        }
    }

    @Override
    public void close() {
        thread.shutdownNow();
    }
}
