package shop;

import jakarta.servlet.ServletContextEvent;
import jakarta.servlet.ServletContextListener;
import jakarta.servlet.ServletRequestEvent;
import jakarta.servlet.ServletRequestListener;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpSessionEvent;
import jakarta.servlet.http.HttpSessionListener;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;

/** Records what happens to sessions. It is in web.xml, and its fields are set when the application starts. */
public final class Visits implements ServletContextListener, HttpSessionListener, ServletRequestListener {
    static final List<String> EVENTS = new CopyOnWriteArrayList<>();
    private boolean started;

    static void record(String event) {
        EVENTS.add(event);
    }

    @Override
    public void contextInitialized(ServletContextEvent event) {
        started = true;
    }

    /** Uses the session before any filter runs, as CDI does. */
    @Override
    public void requestInitialized(ServletRequestEvent event) {
        HttpServletRequest request = (HttpServletRequest) event.getServletRequest();
        if ("listener".equals(request.getQueryString())) {
            Shop.count(request.getSession());
        }
    }

    @Override
    public void sessionCreated(HttpSessionEvent event) {
        record("created" + (!started ? " at another listener" : ""));
        event.getSession().setAttribute("greeting", "hello");
    }

    @Override
    public void sessionDestroyed(HttpSessionEvent event) {
        record("destroyed of " + event.getSession().getAttribute("user"));
    }
}
