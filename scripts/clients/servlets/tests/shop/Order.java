package shop;

import jakarta.servlet.http.HttpSessionActivationListener;
import jakarta.servlet.http.HttpSessionBindingEvent;
import jakarta.servlet.http.HttpSessionBindingListener;
import jakarta.servlet.http.HttpSessionEvent;
import java.io.Serializable;
import java.util.ArrayList;
import java.util.List;

/** What a customer has chosen. */
public final class Order implements Serializable, HttpSessionBindingListener, HttpSessionActivationListener {
    private static final long serialVersionUID = 1;

    private final List<String> items = new ArrayList<>();
    private transient boolean active;

    void add(String item) {
        items.add(item);
    }

    @Override
    public String toString() {
        return items + (active ? " active" : "");
    }

    @Override
    public void valueBound(HttpSessionBindingEvent event) {
        Visits.record("bound " + event.getName());
        active = true;
    }

    @Override
    public void valueUnbound(HttpSessionBindingEvent event) {
        Visits.record("unbound " + event.getName());
    }

    @Override
    public void sessionDidActivate(HttpSessionEvent event) {
        active = true;
    }
}
