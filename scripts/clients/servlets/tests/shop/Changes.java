package shop;

import jakarta.servlet.http.HttpSessionAttributeListener;
import jakarta.servlet.http.HttpSessionBindingEvent;
import jakarta.servlet.http.HttpSessionEvent;
import jakarta.servlet.http.HttpSessionIdListener;

/** Records changes of attributes and ids. */
public final class Changes implements HttpSessionAttributeListener, HttpSessionIdListener {
    @Override
    public void attributeAdded(HttpSessionBindingEvent event) {
        Visits.record("added " + event.getName() + "=" + event.getValue());
    }

    @Override
    public void attributeRemoved(HttpSessionBindingEvent event) {
        Visits.record("removed " + event.getName() + "=" + event.getValue());
    }

    @Override
    public void attributeReplaced(HttpSessionBindingEvent event) {
        Visits.record("replaced " + event.getName() + "=" + event.getValue());
    }

    @Override
    public void sessionIdChanged(HttpSessionEvent event, String old) {
        Visits.record("id changed " + !event.getSession().getId().equals(old));
    }
}
