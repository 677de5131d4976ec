package io.github.rondelproject.servlet;

import jakarta.servlet.AsyncContext;
import jakarta.servlet.ServletRequest;
import jakarta.servlet.ServletResponse;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletRequestWrapper;
import jakarta.servlet.http.HttpSession;

/** A request whose session is in Rondel. */
final class SessionRequest extends HttpServletRequestWrapper {
    private final Exchange exchange;
    private final ServletResponse response;

    SessionRequest(Exchange exchange, HttpServletRequest request, ServletResponse response) {
        super(request);
        this.exchange = exchange;
        this.response = response;
    }

    @Override
    public HttpSession getSession(boolean create) {
        return exchange.session(create);
    }

    @Override
    public HttpSession getSession() {
        return exchange.session(true);
    }

    @Override
    public String changeSessionId() {
        return exchange.changeId();
    }

    @Override
    public String getRequestedSessionId() {
        return exchange.requestedId();
    }

    @Override
    public boolean isRequestedSessionIdValid() {
        HttpSession session = exchange.session(false);
        return session != null && session.getId().equals(exchange.requestedId());
    }

    @Override
    public boolean isRequestedSessionIdFromCookie() {
        return exchange.requestedId() != null;
    }

    @Override
    public boolean isRequestedSessionIdFromURL() {
        return false;
    }

    @Override
    public AsyncContext startAsync() {
        return startAsync(this, response);
    }

    @Override
    public AsyncContext startAsync(ServletRequest request, ServletResponse response) {
        return AsyncSaver.start(exchange, super.startAsync(request, response));
    }

    @Override
    public AsyncContext getAsyncContext() {
        return AsyncSaver.wrap(exchange, super.getAsyncContext());
    }
}
