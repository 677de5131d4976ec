package io.github.rondelproject.servlet;

import jakarta.servlet.AsyncContext;
import jakarta.servlet.AsyncEvent;
import jakarta.servlet.AsyncListener;
import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;

/** Saves the session before an asynchronous response ends: by the application, by one of its listeners, or by a timeout. */
final class AsyncSaver implements AsyncListener {
    private final Exchange exchange;
    private final AsyncListener listener; // the application's, or null

    private AsyncSaver(Exchange exchange, AsyncListener listener) {
        this.exchange = exchange;
        this.listener = listener;
    }

    /** Does what wrap does, for a context that has just been started. */
    static AsyncContext start(Exchange exchange, AsyncContext context) {
        context.addListener(new AsyncSaver(exchange, null));
        return wrap(exchange, context);
    }

    /** Returns a context that saves the session, and whose listeners get such a context too. */
    static AsyncContext wrap(Exchange exchange, AsyncContext context) {
        return (AsyncContext) Proxy.newProxyInstance(AsyncContext.class.getClassLoader(), new Class<?>[] {AsyncContext.class},
            (proxy, method, arguments) -> {
                switch (method.getName()) {
                    case "complete", "dispatch" -> exchange.end();
                    case "addListener" -> arguments[0] = new AsyncSaver(exchange, (AsyncListener) arguments[0]);
                    case "equals" -> { // applications keep contexts in lists; another wrapper compares its own with this one
                        return arguments[0] != null && arguments[0].equals(context);
                    }
                    default -> { }
                }
                try {
                    return method.invoke(context, arguments);
                } catch (InvocationTargetException e) {
                    throw e.getCause();
                }
            });
    }

    private interface Callback {
        void call(AsyncListener listener, AsyncEvent event) throws IOException;
    }

    private void pass(AsyncEvent event, Callback callback) throws IOException {
        if (listener != null) {
            callback.call(listener, new AsyncEvent(wrap(exchange, event.getAsyncContext()), event.getSuppliedRequest(),
                event.getSuppliedResponse(), event.getThrowable()));
        }
    }

    @Override
    public void onStartAsync(AsyncEvent event) throws IOException {
        pass(event, AsyncListener::onStartAsync);
    }

    @Override
    public void onTimeout(AsyncEvent event) throws IOException {
        pass(event, AsyncListener::onTimeout);
        exchange.commit();
    }

    @Override
    public void onError(AsyncEvent event) throws IOException {
        pass(event, AsyncListener::onError);
        exchange.commit();
    }

    @Override
    public void onComplete(AsyncEvent event) throws IOException {
        pass(event, AsyncListener::onComplete);
        exchange.end();
    }
}
